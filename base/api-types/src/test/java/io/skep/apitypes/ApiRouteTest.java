package io.skep.apitypes;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.skep.apitypes.json.QueryParameters;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

public class ApiRouteTest {
    public record Query(String since, boolean follow, List<String> grep) {}

    private static final ApiRoute<Query, None, None> ROUTE =
            ApiRoute.of("GET", "/skep/{name}/log").withQuery(Query.class);

    @Test
    void theUsersTextStaysOneParameter() {
        assertThat(ROUTE.at("a/b?c")
                        .withQuery(new Query("", true, List.of("x&y=1", "+ #")))
                        .uri())
                .isEqualTo("/skep/a%2Fb%3Fc/log?follow=true&grep=x%26y%3D1&grep=%2B%20%23");
        assertThatIllegalArgumentException().isThrownBy(() -> ROUTE.at());
    }

    @Test
    void parsesAQueryAsDockerDoes() {
        assertThat(QueryParameters.parse(Query.class, Map.of("follow", List.of("No"), "since", List.of("1", "2"))))
                .isEqualTo(new Query("1", false, List.of()));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            500 | {"message": "reworded", "code": "version_conflict"}                    | VERSION_CONFLICT
            404 | {"message": "page not found", "code": "not_found"}                     | NOT_FOUND
            400 | {"message": "no", "code": "of_a_later_release"}                        | UNKNOWN
            500 | {"message": "rpc error: code = Unknown desc = update out of sequence"} | VERSION_CONFLICT
            404 | {"message": "page not found"}                                          | UNKNOWN_ROUTE
            502 | <html>                                                                 | UPSTREAM_FAILED
            """)
    void theTextOfAnErrorCountsOnlyWithoutACode(int status, String body, ErrorCode code) {
        assertThat(ErrorResponse.parse(body.getBytes(UTF_8)).codeFor(status)).isEqualTo(code);
    }
}
