package io.skep.agent.ca;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status;
import io.netty.channel.ConnectTimeoutException;
import java.io.IOException;
import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.net.UnknownHostException;
import java.nio.channels.ClosedChannelException;
import java.util.Map;
import org.junit.jupiter.api.Test;

class EnrolmentExceptionTest {
    @Test
    void namesTheConnectionError() {
        Map.of(
                        new ConnectException("Connection refused: /10.0.0.9:2377"), "connect: connection refused\"",
                        new ConnectException("Network is unreachable"), "connect: network is unreachable\"",
                        new ConnectTimeoutException("connection timed out"), "i/o timeout\"",
                        new NoRouteToHostException(), "connect: no route to host\"",
                        new UnknownHostException("oak"), "no such host\"")
                .forEach((cause, text) -> assertThat(message(cause))
                        .isEqualTo("connection error: desc = \"transport: Error while dialing: dial tcp 10.0.0.9:2377: "
                                + text));
        assertThat(message(new ClosedChannelException())).isEqualTo("io exception: the connection was closed");
    }

    private static String message(IOException cause) {
        Status status = Status.UNAVAILABLE.withDescription("io exception").withCause(cause);
        return String.valueOf(EnrolmentException.of("10.0.0.9:2377", status.asRuntimeException())
                .getMessage());
    }
}
