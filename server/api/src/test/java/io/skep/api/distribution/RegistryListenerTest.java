package io.skep.api.distribution;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.embedded.EmbeddedChannel;
import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.wire.Registry;
import java.io.IOException;
import java.time.InstantSource;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class RegistryListenerTest {
    private final NodeConditions conditions = new NodeConditions(InstantSource.system());
    private final BlockingQueue<String> changes = new LinkedBlockingQueue<>();
    private volatile boolean inUse = true;
    private volatile Registry settings =
            Registry.newBuilder().setEnabled(true).setPort(5000).build();
    private final RegistryListener listener = new RegistryListener(
            () -> settings,
            _ -> {
                if (inUse) {
                    throw new IOException("address already in use");
                }
                return new EmbeddedChannel();
            },
            conditions);

    @BeforeEach
    void failTwice() throws InterruptedException {
        conditions.listen((raised, _) -> changes.add(raised.isEmpty() ? "cleared" : "raised"));

        assertThat(listener.update()).contains("failed to listen on localhost:5000", "skep registry up --port");
        assertThat(listener.update()).contains("failed to listen on localhost:5000");

        assertThat(changes.take()).isEqualTo("raised");
        assertThat(conditions.all())
                .extracting(active -> active.condition().type())
                .containsExactly(NodeCondition.Type.PORT_CONFLICT);
    }

    @Test
    void aPortInUseIsAConditionUntilItIsFree() throws InterruptedException {
        inUse = false;
        listener.reconcile();

        assertThat(changes.take()).isEqualTo("cleared");
    }

    @Test
    void aPortInUseIsAConditionUntilTheRegistryIsDisabled() throws InterruptedException {
        settings = Registry.getDefaultInstance();
        listener.reconcile();

        assertThat(changes.take()).isEqualTo("cleared");
    }
}
