package io.skep.architecture.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.contract.Contract;
import io.skep.api.contract.JsonShape;
import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.Payload;
import io.skep.apitypes.json.JsonEncoder;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Compares the shared types of {@code /skep/} with the fields and the real traffic of each release. */
class ApiContractTest {
    private static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();

    @Test
    void keepsEachFieldParameterAndStatus() throws Exception {
        Contract current = ApiFacts.describe(ApiFacts.routes(ROOT).values());
        for (Path release : Contract.releases(ROOT)) {
            assertThat(Contract.read(release.resolve("api.txt")).missingFrom(current))
                    .as("%s: %s", release.getFileName(), Contract.ADVICE)
                    .isEmpty();
        }
    }

    @Test
    void recordedBodiesSurviveARoundTrip() throws Exception {
        Map<String, ApiRoute<?, ?, ?>> routes = ApiFacts.routes(ROOT);
        for (Path release : Contract.releases(ROOT)) {
            Contract api = Contract.read(release.resolve("api.txt"));
            Set<String> lost = new TreeSet<>();
            for (String line : Files.readAllLines(release.resolve("exchanges.jsonl"))) {
                JsonView exchange = JsonView.read(line.getBytes(StandardCharsets.UTF_8));
                ApiRoute<?, ?, ?> route = routes.get(exchange.text("Route"));
                if (route == null) {
                    lost.add(exchange.text("Route"));
                    continue;
                }
                for (JsonView body : exchange.list("Request")) {
                    // An empty field may be omitted, because the server reads that as empty.
                    losses(route.request(), body).stream()
                            .filter(loss -> !loss.matches("\\S* = (|0|false|null|\\[]|\\{})"))
                            .filter(loss -> isRead(api, route.name(), loss))
                            .forEach(loss -> lost.add(route.name() + ": request " + loss));
                }
                for (JsonView body : exchange.list("Response")) {
                    losses(route.response(), body).forEach(loss -> lost.add(route.name() + ": response " + loss));
                }
            }
            assertThat(lost)
                    .as("%s: %s", release.getFileName(), Contract.ADVICE)
                    .isEmpty();
        }
    }

    /** The client of a release may send fields that its daemon ignores. */
    private static boolean isRead(Contract api, String route, String loss) {
        String field = "request ." + loss.split("[. \\[]", 3)[1];
        return api.subjects().stream()
                .filter(subject -> subject.name().equals(route))
                .flatMap(subject -> subject.facts().stream())
                .anyMatch(fact -> fact.startsWith(field));
    }

    /** Returns the values of a body that are gone or different once it is read and written again. */
    private static List<String> losses(Payload<?> payload, JsonView body) throws IOException {
        if (payload.form() == Payload.Form.BYTES) {
            return List.of();
        }
        List<String> losses = values(body.value());
        values(JsonEncoder.tree(payload.read(body))).forEach(losses::remove);
        return losses;
    }

    private static List<String> values(@Nullable Object json) {
        List<String> values = new ArrayList<>();
        JsonShape.visit(
                "",
                json,
                (path, value) -> values.add(path + " = "
                        + switch (value) {
                            case Map<?, ?> _ -> "{}";
                            case List<?> _ -> "[]";
                            case BigDecimal number ->
                                number.stripTrailingZeros().toPlainString();
                            case null, default -> String.valueOf(value);
                        }));
        return values;
    }
}
