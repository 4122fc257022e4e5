package io.skep.engine.container;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.container.OutputStreamKind;
import java.time.Duration;
import java.time.InstantSource;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

final class ProcessOutputTest {
    @Test
    void waitsForASlowClientButNotForAnOpenPipe() throws Exception {
        ProcessOutput output = new ProcessOutput("dump", null, 1, InstantSource.system());
        CountDownLatch sending = new CountDownLatch(1);
        CountDownLatch received = new CountDownLatch(1);
        ProcessOutput.Listener slow = new ProcessOutput.Listener() {
            @Override
            public void bytes(OutputStreamKind stream, byte[] bytes, int length) throws InterruptedException {
                sending.countDown();
                received.await();
            }

            @Override
            public void end() {}
        };
        try (var _ = output.listen(slow);
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            var _ = threads.submit(() -> {
                output.sink(OutputStreamKind.STDOUT).accept(new byte[1], 1);
                return true;
            });
            sending.await();
            Future<Boolean> drained = threads.submit(() -> {
                output.awaitDrained(Duration.ofMillis(1));
                return true;
            });
            try {
                assertThatThrownBy(() -> drained.get(500, TimeUnit.MILLISECONDS))
                        .isInstanceOf(TimeoutException.class);
            } finally {
                received.countDown();
            }
            assertThatThrownBy(drained::get).hasCauseInstanceOf(TimeoutException.class);
        }
    }
}
