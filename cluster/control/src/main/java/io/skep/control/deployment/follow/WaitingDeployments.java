package io.skep.control.deployment.follow;

import io.skep.control.model.Loop;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Transaction;
import io.skep.wire.FollowedStack;
import io.skep.wire.GitDeployment;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeRename;
import java.time.Instant;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Tries a commit again that waits because it would leave data behind, when a volume of its stack has been renamed. */
public final class WaitingDeployments implements Loop {
    private final Set<String> renamedVolumes = new TreeSet<>();

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.before() instanceof VolumeRecord before
                && event.after() instanceof VolumeRecord after
                && before.getRename().getPhase() == VolumeRename.Phase.RENAMING
                && after.getRename().getPhase() == VolumeRename.Phase.COMPLETED) {
            renamedVolumes.add(after.getRename().getFrom());
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        if (renamedVolumes.isEmpty()) {
            return;
        }
        for (FollowedStack stack : transaction.state().followedStacks().values()) {
            GitDeployment waiting = FollowedStacks.waiting(stack);
            // A deployment in progress may have looked at the volume before its rename.
            if (FollowedStacks.due(stack) != null
                    || (waiting != null && renamedVolumes.stream().anyMatch(name -> leaves(waiting, name)))) {
                FollowTransitions.checkDataAgain(transaction, stack);
            }
        }
        renamedVolumes.clear();
    }

    static boolean leaves(GitDeployment waiting, String volume) {
        // A leader before 0.5.0 has stored only the text.
        return waiting.getLeftSourcesCount() == 0
                ? waiting.getError().contains("volume " + volume + " ")
                : waiting.getLeftSourcesList().contains(volume);
    }

    @Override
    public @Nullable Instant nextWake() {
        return null;
    }
}
