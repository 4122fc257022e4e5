package io.skep.api.distribution;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.embedded.EmbeddedChannel;
import io.skep.api.LogCapture;
import io.skep.wire.Registry;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class RegistryListenerTest {
    private static final int FAILURES = 5;

    @Test
    void aPortInUseIsRetriedButLoggedOnce() throws Exception {
        AtomicInteger attempts = new AtomicInteger();
        Registry settings = Registry.newBuilder().setEnabled(true).setPort(5000).build();
        RegistryListener listener = new RegistryListener(() -> settings, _ -> {
            if (attempts.incrementAndGet() <= FAILURES) {
                throw new IOException("address already in use");
            }
            return new EmbeddedChannel();
        });
        try (LogCapture log = new LogCapture()) {
            while (attempts.get() <= FAILURES) {
                listener.reconcile();
                Thread.onSpinWait();
            }

            log.await("failed to listen on localhost:5000: address already in use");
            assertThat(log.others()).noneMatch(line -> line.contains("failed to listen"));
        }
    }
}
