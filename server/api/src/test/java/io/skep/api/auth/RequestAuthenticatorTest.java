package io.skep.api.auth;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.EmptyHttpHeaders;
import io.skep.api.FakeNode;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.AccessRule.Role;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests which connections a change of the access rules closes, for each order of request, change and check. */
class RequestAuthenticatorTest {
    private final FakeNode node = new FakeNode();
    private final EmbeddedChannel connection = new EmbeddedChannel();
    private RequestAuthenticator authenticator;

    @BeforeEach
    void connect(@TempDir Path directory) {
        Router router = new Router();
        router.add("GET", "/events", _ -> Reply.empty(200));
        authenticator = new RequestAuthenticator(
                node, new AuditLog(directory.resolve("audit.log")), router, router, _ -> router);
        RequestAuthenticator.markScoped(connection, "anna");
        grant(Role.OPERATOR);
    }

    @AfterEach
    void disconnect() {
        connection.finishAndReleaseAll();
    }

    private void grant(Role role) {
        node.accessOverride = Access.newBuilder()
                .setEnabled(true)
                .addRules(AccessRule.newBuilder().setSubject("anna").setRole(role))
                .build();
    }

    private void request() {
        Reply reply = authenticator.handle(connection, "GET", "/events", EmptyHttpHeaders.INSTANCE, ByteString.EMPTY);
        assertThat(reply.status()).isEqualTo(200);
    }

    private boolean survivesCheck() {
        authenticator.closeIfPermissionsChanged(connection);
        return connection.isOpen();
    }

    @Test
    void lateCheckKeepsConnectionAuthorizedUnderNewRules() {
        request();
        grant(Role.VIEWER);
        request();

        assertThat(survivesCheck()).isTrue();
    }

    @Test
    void closesConnectionAuthorizedUnderOldRules() {
        request();
        grant(Role.VIEWER);

        assertThat(survivesCheck()).isFalse();
    }

    @Test
    void closesConnectionAuthorizedByGrantThatNoCheckSaw() {
        assertThat(survivesCheck()).isTrue();
        grant(Role.ADMIN);
        request();
        grant(Role.OPERATOR);

        assertThat(survivesCheck()).isFalse();
    }

    @Test
    void promotionToAdministratorKeepsConnectionAndDemotionClosesIt() {
        request();
        grant(Role.ADMIN);
        assertThat(survivesCheck()).isTrue();
        grant(Role.OPERATOR);
        assertThat(survivesCheck()).isFalse();
    }

    /** A request reads the rules once for the audit log and then for the record. */
    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    void ruleChangeBeforeTheRecordIsWrittenAuthorizesUnderNewRules(int read) {
        AtomicInteger reads = new AtomicInteger();
        node.afterAccessRead = () -> {
            if (reads.incrementAndGet() == read) {
                grant(Role.VIEWER);
                assertThat(survivesCheck()).isTrue();
            }
        };
        request();

        assertThat(survivesCheck()).isTrue();
        grant(Role.OPERATOR);
        assertThat(survivesCheck()).isFalse();
    }

    @Test
    void checkThatReadOldRulesKeepsConnectionAuthorizedMeanwhile() {
        request();
        node.afterAccessRead = () -> {
            node.afterAccessRead = () -> {};
            grant(Role.VIEWER);
            request();
        };

        assertThat(survivesCheck()).isTrue();
    }
}
