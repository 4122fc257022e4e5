package io.skep.task.data.backup;

import io.skep.common.EngineException;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.record.ContainerStatus;
import io.skep.task.data.worker.BackupPauses;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * Captures the data of some backups as of one moment. It pauses only the writers of the trees that have changed since
 * their first pass, and only while it copies their last changes. A tree that is the same before and after that pause
 * was the same during it. So an idle app is never paused, and an idle library does not prolong the pause of its
 * database.
 */
final class Moment {
    private static final int PAUSES_MAX = 5;
    /** From this pause on, all trees are copied, because each attempt has found another busy one. */
    private static final int PAUSE_WITH_ALL = 3;

    private final Containers containers;
    private final BackupPauses pauses;
    private final Duration limit;
    private final List<CapturedData> members;
    private final Map<CapturedData, IOException> failures = new HashMap<>();

    /** @param limit after which the containers continue in any case */
    Moment(Containers containers, BackupPauses pauses, Duration limit, List<CapturedData> members) {
        this.containers = containers;
        this.pauses = pauses;
        this.limit = limit;
        this.members = new ArrayList<>(members);
    }

    /** Returns the failures. One member's lack of disk space does not affect the others. */
    Map<CapturedData, IOException> take() {
        var _ = any(CapturedData::addChanged);
        for (int pause = 1;
                members.stream().anyMatch(member -> !member.busyRoots().isEmpty());
                pause++) {
            if (pause == PAUSE_WITH_ALL) {
                each(CapturedData::addAll);
            }
            boolean quiet = freeze();
            if (!any(CapturedData::addChanged) && quiet) {
                break;
            } else if (pause == PAUSES_MAX) {
                fail(new IOException("a container was started or unpaused in each of " + PAUSES_MAX
                        + " pauses; see \"skep status\" for one that keeps restarting"));
            }
        }
        return failures;
    }

    /** Returns whether no writer has run meanwhile. */
    private boolean freeze() {
        List<Path> roots =
                members.stream().flatMap(member -> member.busyRoots().stream()).toList();
        each(CapturedData::catchUp);
        Map<String, Object> starts = starts();
        List<Container> writers = containers.all().stream()
                .filter(container -> container.record().getState().getPid() != 0 && writes(container, roots))
                .toList();
        CompletableFuture<Boolean> inTime =
                new CompletableFuture<Boolean>().completeOnTimeout(false, limit.toMillis(), TimeUnit.MILLISECONDS);
        boolean paused;
        try {
            BackupPauses.Pause pause = pauses.pause(writers);
            CompletableFuture<Void> resumed = inTime.thenRunAsync(pause::close, Thread::startVirtualThread);
            try {
                each(CapturedData::freeze);
                paused = writers.stream()
                        .noneMatch(each -> each.record().getState().getStatus() == ContainerStatus.RUNNING);
            } finally {
                inTime.complete(true);
                resumed.join();
            }
        } catch (IOException e) {
            fail(e);
            return false;
        } catch (EngineException _) {
            // A writer has exited just before its pause.
            return false;
        }
        if (!inTime.join()) {
            fail(new IOException("the pause exceeded the downtime limit of " + limit.toSeconds()
                    + " s; raise it with \"skep backup configure --max-downtime\""));
        }
        return paused
                && containers.all().stream()
                        .filter(container -> container.record().getState().hasStartedAt()
                                && !container.record().getState().getStartedAt().equals(starts.get(container.id())))
                        .noneMatch(container -> writes(container, roots));
    }

    private Map<String, Object> starts() {
        return containers.all().stream()
                .collect(Collectors.toMap(
                        Container::id,
                        container -> container.record().getState().getStartedAt()));
    }

    private boolean writes(Container container, List<Path> roots) {
        return members.stream().anyMatch(member -> member.copiesLayerOf(container.id()))
                || containers.holds().mayWrite(container.record(), roots);
    }

    private void fail(IOException failure) {
        members.forEach(member -> failures.put(member, failure));
        members.clear();
    }

    private interface Step {
        void run(CapturedData member) throws IOException;
    }

    private interface Check {
        boolean test(CapturedData member) throws IOException;
    }

    private void each(Step step) {
        var _ = any(member -> {
            step.run(member);
            return false;
        });
    }

    private boolean any(Check check) {
        boolean found = false;
        for (CapturedData member : List.copyOf(members)) {
            try {
                found |= check.test(member);
            } catch (IOException e) {
                failures.put(member, e);
                members.remove(member);
            }
        }
        return found;
    }
}
