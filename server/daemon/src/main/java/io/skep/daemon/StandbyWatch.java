package io.skep.daemon;

import io.skep.node.NodeRunner;
import io.skep.node.Survivor;
import io.skep.notify.StandbyAlarm;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Gives {@link StandbyAlarm} what the node knows, on a thread that may wait for a channel. */
final class StandbyWatch {
    static final Duration PERIOD = Duration.ofSeconds(10);

    private final NodeRunner node;
    private final StandbyAlarm alarm;
    private @Nullable Thread sending;

    StandbyWatch(NodeRunner node, StandbyAlarm alarm) {
        this.node = node;
        this.alarm = alarm;
    }

    /** Does not block. */
    void check() {
        Optional<Survivor.Silence> silence = node.managerSilence();
        if ((sending == null || !sending.isAlive()) && (silence.isPresent() || alarm.isRaised())) {
            sending = Thread.ofVirtual().name("standby-alarm").start(() -> send(silence));
        }
    }

    private void send(Optional<Survivor.Silence> silence) {
        try {
            if (silence.isPresent()) {
                alarm.silent(silence.get().alarm(), silence.get().length());
            } else {
                alarm.ended();
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }
}
