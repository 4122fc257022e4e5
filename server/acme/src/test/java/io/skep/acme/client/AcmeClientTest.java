package io.skep.acme.client;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.sun.net.httpserver.HttpServer;
import io.skep.acme.x509.AcmeAccounts;
import io.skep.common.Times;
import io.skep.wire.AcmeRequest;
import io.skep.wire.AcmeSettings;
import io.skep.wire.CertificateFailure;
import io.skep.wire.CertificateFailure.Reason;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The errors that Pebble never returns. The end-to-end tests cover the rest. */
class AcmeClientTest {
    @ParameterizedTest
    @CsvSource({
        "429, rateLimited, RATE_LIMIT, 2030-01-01T00:00:00Z",
        "500, serverInternal, CA_UNAVAILABLE, 1970-01-01T00:00:00Z",
        "403, externalAccountRequired, REJECTED, 1970-01-01T00:00:00Z"
    })
    void reportsTheReason(int status, String type, Reason reason, Instant retryAt) throws Exception {
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", exchange -> {
            try (exchange) {
                exchange.getResponseHeaders().set("Content-Type", "application/problem+json");
                exchange.getResponseHeaders().set("Retry-After", "Tue, 01 Jan 2030 00:00:00 GMT");
                exchange.sendResponseHeaders(status, 0);
                String problem = "{\"type\":\"urn:ietf:params:acme:error:" + type + "\",\"detail\":\"not now\"}";
                exchange.getResponseBody().write(problem.getBytes(StandardCharsets.UTF_8));
            }
        });
        server.start();
        try {
            AcmeSettings settings = AcmeSettings.newBuilder()
                    .setDirectory("http://127.0.0.1:" + server.getAddress().getPort())
                    .build();
            CertificateFailure failure = new AcmeClient(settings, AcmeAccounts.generate())
                    .perform(AcmeRequest.newBuilder()
                            .setName("shop.example.test")
                            .setOpen(ByteString.EMPTY)
                            .build())
                    .getFailure();
            assertThat(failure.getDetail()).isEqualTo("not now");
            assertThat(failure.getReason()).isEqualTo(reason);
            assertThat(Times.of(failure.getRetryAt())).isEqualTo(retryAt);
        } finally {
            server.stop(0);
        }
    }
}
