package io.skep.image.distribution;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.image.distribution.RegistryHeaders.Challenge;
import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Property;
import java.net.URI;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("parser")
final class RegistryHeadersTest {
    private static final URI PAGE = URI.create("https://hive.example/v2/bee/tags/list");

    @Test
    void parsesRegistryHeaders() throws RegistryException {
        assertThat(challenge("Bearer realm=\"https://a.example/t\",service=hive, scope=\"a b,c\""))
                .isEqualTo(new Challenge(
                        "bearer", Map.of("realm", "https://a.example/t", "service", "hive", "scope", "a b,c")));
        assertThat(RegistryHeaders.nextPage("</v2/bee/tags/list?last=b>; rel=\"next\""))
                .contains("/v2/bee/tags/list?last=b");
        assertThat(RegistryHeaders.nextPage("")).isEmpty();
        Instant now = Instant.parse("2026-12-21T10:00:00Z");
        assertThat(RegistryHeaders.retryAfter("7", now)).isEqualTo(Duration.ofSeconds(7));
        assertThat(RegistryHeaders.retryAfter("Mon, 21 Dec 2026 10:01:00 GMT", now))
                .isEqualTo(Duration.ofMinutes(1));
        assertThat(RegistryHeaders.retryAfter("Mon, 21 Dec 2026 09:01:00 GMT", now))
                .isZero();
        assertThat(RegistryHeaders.retryAfter("soon", now)).isZero();
    }

    @Test
    void picksSupportedChallenge() {
        Challenge token = new Challenge("bearer", Map.of("realm", "https://a.example/t"));
        assertThat(challenge("Basic realm=\"hive\"", "Bearer realm=\"https://a.example/t\""))
                .isEqualTo(token);
        assertThat(challenge("Bearer realm=\"https://a.example/t\"", "Basic realm=\"hive\"", "Negotiate"))
                .isEqualTo(token);
        assertThat(challenge("Negotiate, Basic realm=\"Bearer, \\\"of\\\" honey\", charset=UTF-8"))
                .isEqualTo(new Challenge("basic", Map.of("realm", "Bearer, \"of\" honey", "charset", "UTF-8")));
        assertThat(challenge("Negotiate")).isEqualTo(new Challenge("negotiate", Map.of()));
        assertThat(challenge()).isEqualTo(Challenge.NONE);
    }

    private static Challenge challenge(String... headers) {
        return RegistryHeaders.challenge(List.of(headers));
    }

    @Test
    void keepsTlsOnRedirectToSameServer() throws RegistryException {
        assertThat(RegistryHeaders.follow(PAGE, "http://hive.example/up?a=%2F"))
                .hasToString("https://hive.example/up?a=%2F");
        assertThat(RegistryHeaders.follow(PAGE, "http://wasp.example/up")).hasToString("http://wasp.example/up");
        assertThat(RegistryHeaders.follow(PAGE, "/up")).hasToString("https://hive.example/up");
        assertThat(RegistryHeaders.isSameServer(PAGE, URI.create("https://HIVE.example:443/up")))
                .isTrue();
        for (String other : List.of("http://hive.example/", "https://hive.example:444/", "https://wasp.example/")) {
            assertThat(RegistryHeaders.isSameServer(PAGE, URI.create(other))).isFalse();
        }
    }

    @Test
    void rejectsInvalidUrl() {
        assertThatThrownBy(() -> RegistryHeaders.follow(PAGE, "a b"))
                .isInstanceOf(RegistryException.class)
                .hasMessage("invalid URL \"a b\" in registry response");
    }

    @Test
    void parsesQuicklyOrRejectsLongHeaders() {
        for (String piece : new String[] {"a", "<", "a=\"", "<a>; ", "= "}) {
            String header = "x " + piece.repeat((RegistryHeaders.LENGTH_MAX - 2) / piece.length());
            Assertions.assertTimeout(Duration.ofSeconds(60), () -> reads(header));
        }
        assertThatThrownBy(() -> RegistryHeaders.requireWithinLimit("Link", "a".repeat(RegistryHeaders.LENGTH_MAX + 1)))
                .hasMessage("registry response header Link is longer than 16384 characters");
    }

    Generator<String> headers() {
        return Generators.of(
                        "Bearer ",
                        "realm=",
                        "\"",
                        ",",
                        "https://",
                        "<",
                        ">",
                        "; rel=",
                        "next",
                        "?",
                        "%",
                        " ",
                        "a",
                        "[",
                        "\u00e9",
                        "\\",
                        "=",
                        ":",
                        "//",
                        "\0")
                .joined(0, 30);
    }

    @Property
    void parsesOrRejectsAnyHeader(@From("headers") String header) {
        reads(header);
    }

    private static void reads(String header) {
        assertThat(challenge(header, header).scheme()).doesNotContain(" ");
        assertThat(RegistryHeaders.retryAfter(header, Instant.EPOCH).isNegative())
                .isFalse();
        try {
            assertThat(RegistryHeaders.follow(
                            PAGE, RegistryHeaders.nextPage(header).orElse(header)))
                    .isNotNull();
        } catch (RegistryException e) {
            assertThat(e).hasMessageStartingWith("invalid URL ").hasMessageEndingWith(" in registry response");
        }
    }
}
