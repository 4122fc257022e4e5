package io.skep.api.auth;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.http.Router;
import io.skep.wire.ApiCaller;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AuditLogTest {
    private static final ApiCaller ANNA =
            ApiCaller.newBuilder().setName("anna").addGroups("shop").build();

    @TempDir
    Path directory;

    @Test
    void entryHasUserActionObjectSourceAndStatus() throws Exception {
        Path file = directory.resolve("audit.log");
        AuditLog log = new AuditLog(file);
        log.add(ANNA, "10.0.0.7", "DELETE /services/{id}", "shop_web\n", 200);
        log.add(null, "", "POST /swarm/leave", "", 503);

        List<String> lines = Files.readAllLines(file);
        assertThat(lines).hasSize(2);
        assertThat(lines.getFirst())
                .contains("\"user\":\"anna\",\"groups\":[\"shop\"],\"from\":\"10.0.0.7\","
                        + "\"action\":\"DELETE /services/{id}\",\"object\":\"shop_web\\n\",\"status\":200}");
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                .isEqualTo("rw-------");
        assertThat(log.tail(10, entry -> "anna".equals(entry.user()))).hasSize(1);
    }

    @Test
    void controlAndBidirectionalCharactersAreEscapedInTheFileAndForSyslog() throws Exception {
        Path file = directory.resolve("audit.log");
        List<String> sent = new ArrayList<>();
        AuditLog log = new AuditLog(file, (_, line) -> sent.add(line));
        String name = "a\u009b" + Character.toString(0x202e);
        log.add(ANNA, "10.0.0.7", "DELETE /services/{id}", name, 200);

        assertThat(Files.readAllLines(file))
                .isEqualTo(sent)
                .singleElement()
                .asString()
                .containsIgnoringCase("\"object\":\"a\\u009b\\u202e\"");
        assertThat(log.tail(1, _ -> true).getFirst().object()).isEqualTo(name);
    }

    @Test
    void rotatesFilesAndReadsRotatedOnes() throws Exception {
        Path file = directory.resolve("audit.log");
        AuditLog log = new AuditLog(file, 1000, (_, _) -> {});
        for (int i = 0; i < 100; i++) {
            log.add(ANNA, "10.0.0.7", "DELETE /services/{id}", "service " + i, 200);
        }
        Files.write(file, "{\"cut".getBytes(StandardCharsets.UTF_8), StandardOpenOption.APPEND);

        try (var files = Files.list(directory)) {
            assertThat(files).hasSize(1 + RotatingLineFile.OLD_FILES_MAX);
        }
        assertThat(log.tail(20, _ -> true))
                .hasSize(20)
                .last()
                .satisfies(entry -> assertThat(entry.object()).isEqualTo("service 99"));
    }

    @Test
    void rejectionsDoNotEvictChangesAndAllEntriesAreForwarded() throws Exception {
        List<String> sent = new ArrayList<>();
        AuditLog log = new AuditLog(directory.resolve("audit.log"), 1000, (_, line) -> sent.add(line));
        log.add(ANNA, "10.0.0.7", "DELETE /services/{id}", "shop_web", 200);
        for (int i = 0; i < 100; i++) {
            log.add(ANNA, "10.0.0.7", "DELETE /services/{id}", "bank_web", 403);
        }
        log.add(ANNA, "10.0.0.7", "DELETE /services/{id}", "shop_db", 200);

        assertThat(log.tail(1000, entry -> !"bank_web".equals(entry.object())))
                .extracting(entry -> entry.object())
                .isEqualTo(List.of("shop_web", "shop_db"));
        assertThat(log.tail(3, _ -> true)).hasSize(3);
        assertThat(sent).hasSize(102).first().asString().contains("\"object\":\"shop_web\"");
    }

    @Test
    void onlyTheNameInARequestIsRead() {
        byte[] secret = "{\"Name\": \"shop_key\", \"Data\": \"Z2VoZWlt\"}".getBytes(StandardCharsets.UTF_8);
        assertThat(AuditLog.describeTarget(null, new Router.RouteMatch("POST /secrets/create", List.of()), secret))
                .isEqualTo("shop_key");
        assertThat(AuditLog.describeTarget(null, new Router.RouteMatch("POST /build", List.of()), new byte[] {1, 2}))
                .isEmpty();
        assertThat(AuditLog.isAudited("GET /services")).isFalse();
        assertThat(AuditLog.isAudited("GET /exec/{id}/json")).isFalse();
        assertThat(AuditLog.isAudited("POST /services/create")).isTrue();
        assertThat(AuditLog.isAudited("GET /containers/{id}/attach/ws")).isTrue();
    }
}
