package io.skep.provision.apply;

import io.skep.common.json.JsonView;
import io.skep.common.label.ShutdownRecord;
import io.skep.common.label.ShutdownRecord.Phase;
import io.skep.common.label.SkepLabel;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The client's side of a {@link ShutdownRecord}. Unless it is renewed, the leader starts the tasks again. */
final class ShutdownLease {
    private static final Duration RENEWAL_PERIOD = Duration.ofSeconds(15);

    private final ManagerApi manager;
    private final Map<String, String> bootIds;
    private @Nullable Phase written;
    private long writtenNanos;

    ShutdownLease(ManagerApi manager, Map<String, String> bootIds) {
        this.manager = manager;
        this.bootIds = bootIds;
    }

    /** Enters a phase, or renews it if that is due. */
    void hold(Phase phase) throws IOException {
        if (phase == written && System.nanoTime() - writtenNanos < RENEWAL_PERIOD.toNanos()) {
            return;
        }
        manager.update("/swarm", spec -> {
            Map<String, String> labels = new JsonView(spec).texts("Labels");
            ShutdownRecord before = ShutdownRecord.in(labels);
            Map<String, String> expected = new HashMap<>(bootIds);
            if (before != null) {
                // These may still be off from an earlier run.
                before.bootIds().keySet().forEach(id -> expected.putIfAbsent(id, ""));
            }
            labels.put(
                    SkepLabel.CLUSTER_SHUTDOWN.key(),
                    new ShutdownRecord(phase, before == null ? 0 : before.renewal() + 1, expected).text());
            spec.put("Labels", labels);
        });
        written = phase;
        writtenNanos = System.nanoTime();
    }

    boolean haveTasksStopped() throws IOException {
        ShutdownRecord stored =
                ShutdownRecord.in(manager.api().get("/swarm").at("Spec").texts("Labels"));
        return stored != null && stored.phase() == Phase.STOPPED;
    }
}
