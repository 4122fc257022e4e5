package io.skep.task;

import io.skep.engine.container.Container;
import io.skep.engine.copy.TreeMirror;
import io.skep.engine.copy.TreeSize;
import io.skep.wire.VolumeClaim;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * The last pass of a live checkpoint. It pauses the writers of all its volumes together, so that the copies are of one
 * moment.
 */
final class PausedPass {
    private final DataWriters writers;
    private final BackupPauses pauses;

    PausedPass(DataWriters writers, BackupPauses pauses) {
        this.writers = writers;
        this.pauses = pauses;
    }

    void run(List<VolumeClaim> claims, List<TreeMirror> mirrors, Consumer<TreeSize> progress) throws IOException {
        List<Container> running = new ArrayList<>();
        for (VolumeClaim claim : claims) {
            running.addAll(writers.running(claim));
        }
        try (var _ = pauses.pause(running.stream().distinct().toList())) {
            Map<String, Object> before = states(claims);
            VolumePasses.inTurn(mirrors.stream()
                            .<VolumePasses.Copier>map(mirror -> mirror::copyChanges)
                            .toList())
                    .pass(true, progress);
            // The container of a stopped task may be removed meanwhile.
            if (!before.entrySet().containsAll(states(claims).entrySet())) {
                throw new IOException("a container started to use the data during the copy");
            }
        }
        for (TreeMirror mirror : mirrors) {
            mirror.sync();
        }
    }

    private Map<String, Object> states(List<VolumeClaim> claims) throws IOException {
        Map<String, Object> states = new HashMap<>();
        for (VolumeClaim claim : claims) {
            states.putAll(writers.states(claim));
        }
        return states;
    }
}
