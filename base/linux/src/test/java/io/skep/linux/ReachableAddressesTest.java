package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
final class ReachableAddressesTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(20);
    private static final InetAddress CLOSED = InetAddress.ofLiteral("127.0.0.2");
    private static final InetAddress ALSO_CLOSED = InetAddress.ofLiteral("127.0.0.3");
    private static final InetAddress OPEN = InetAddress.ofLiteral("127.0.0.4");

    private static ReachableAddresses resolvingTo(InetAddress... addresses) {
        return new ReachableAddresses(_ -> addresses);
    }

    @Test
    void choosesTheAddressThatAcceptsConnections() throws IOException {
        try (ServerSocket server = new ServerSocket(0, 1, OPEN)) {
            assertThat(resolvingTo(CLOSED, ALSO_CLOSED, OPEN).choose("registry", server.getLocalPort(), TIMEOUT))
                    .isEqualTo(OPEN);
        }
    }

    @Test
    void probesOnlyIfThereIsAChoiceAndReportsEveryFailure() throws IOException {
        try (ServerSocket server = new ServerSocket(0, 1, OPEN)) {
            int port = server.getLocalPort();
            assertThat(resolvingTo(CLOSED).choose("registry", port, TIMEOUT)).isEqualTo(CLOSED);
            assertThatThrownBy(() -> resolvingTo(ALSO_CLOSED, CLOSED).choose("registry", port, TIMEOUT))
                    .isInstanceOf(ConnectException.class)
                    .hasMessageMatching("127.0.0.2: .+; 127.0.0.3: .+");
        }
    }
}
