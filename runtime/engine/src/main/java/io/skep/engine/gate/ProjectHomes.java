package io.skep.engine.gate;

import io.skep.common.EngineException;
import io.skep.engine.record.ContainerRecord;
import io.skep.wire.ProjectClaim;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Delays the starts of a protected project while its standby may have taken over: after a boot until a manager has said
 * otherwise, and while its lease has ended. They wait instead of failing, because nobody would repeat the {@code docker
 * compose up} of a boot script. Thread-safe.
 */
public final class ProjectHomes {
    /** After this, a project starts as under Docker, unless a failover can have begun without its owner. */
    public static final Duration ASKING_MAX = Duration.ofMinutes(1);

    private static final Logger LOG = LoggerFactory.getLogger(ProjectHomes.class);

    private final StackClaimStore claims;
    private final HeldData holds;
    private final Path confirmed;
    private final ReplacementGate replacement;
    private volatile long askingEndNanos = System.nanoTime() + ASKING_MAX.toNanos();
    private Set<String> withoutLease = Set.of();
    private final Map<String, ProjectClaim> applied = new HashMap<>();

    /** @param confirmed a directory that outlasts the daemon, but not a reboot */
    ProjectHomes(StackClaimStore claims, HeldData holds, Path confirmed, ReplacementGate replacement) {
        this.replacement = replacement;
        this.holds = holds;
        this.claims = claims;
        this.confirmed = confirmed;
    }

    /** Takes a manager's claim on a project, or its lack, once the hold that follows from it is in place. */
    public synchronized void setApplied(String project, @Nullable ProjectClaim claim) throws IOException {
        applied.compute(project, (_, _) -> claim);
        notifyAll();
        if (claim != null && claim.getConfirmed()) {
            confirm(project);
        }
    }

    /** Lets a project start until the next boot, as long as it has the lease that it needs. */
    public synchronized void confirm(String project) throws IOException {
        if (!isConfirmed(project)) {
            Files.createFile(Files.createDirectories(confirmed).resolve(project + ".owned"));
            notifyAll();
        }
    }

    private boolean isConfirmed(String project) {
        return Files.exists(confirmed.resolve(project + ".owned"));
    }

    public synchronized void setWithoutLease(Set<String> projects) {
        if (!projects.equals(withoutLease)) {
            withoutLease = Set.copyOf(projects);
            notifyAll();
        }
    }

    /** Returns when a container's restart policy may apply. */
    public void await(ContainerRecord container) throws InterruptedException {
        awaitReplacement();
        if (isGated(container)) {
            await(HeldData.projectOf(container));
        }
    }

    public void await(String project) throws InterruptedException {
        awaitReplacement();
        var _ = await(project, Long.MAX_VALUE);
    }

    private void awaitReplacement() throws InterruptedException {
        if (replacement.await()) {
            // The successor's claims have only just arrived.
            askingEndNanos = System.nanoTime() + ASKING_MAX.toNanos();
        }
    }

    /**
     * Returns when the node has no reason to think that another machine runs its apps.
     *
     * @throws EngineException CONFLICT if one has replaced it
     */
    public void requireNotReplaced(ContainerRecord container) {
        try {
            replacement.refusal().ifPresent(reason -> {
                throw EngineException.conflict("cannot start container " + container.getName() + ": " + reason);
            });
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw EngineException.conflict("cannot start container " + container.getName() + ": interrupted");
        }
    }

    private static boolean isGated(ContainerRecord container) {
        return !Writers.isTask(container) && !container.getForDrill();
    }

    /**
     * Returns when a user may start a container.
     *
     * @throws EngineException CONFLICT if that takes over a minute
     */
    public void require(ContainerRecord container) {
        requireNotReplaced(container);
        try {
            if (!isGated(container) || await(HeldData.projectOf(container), ASKING_MAX.toNanos())) {
                return;
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        throw EngineException.conflict("cannot start container " + container.getName() + ": the standby of project "
                + HeldData.projectOf(container)
                + " may have taken over, and no manager with a quorum answers; reconnect this node."
                + " If you are sure that it runs nowhere else, run this on the node: "
                + escape(HeldData.projectOf(container)));
    }

    private synchronized String escape(String project) {
        return withoutLease.contains(project) ? "skep swarm leave --force" : "skep app restore --release " + project;
    }

    private boolean await(String project, long limitNanos) throws InterruptedException {
        if (claim(project) == null || holds.move(project).isPresent()) {
            return true;
        }
        long start = System.nanoTime();
        synchronized (this) {
            for (boolean first = true; mustWait(project); first = false) {
                long left = limitNanos - (System.nanoTime() - start);
                long asking = askingEndNanos - System.nanoTime();
                if (left <= 0) {
                    return false;
                } else if (first) {
                    LOG.info("project {}: waiting to learn whether its standby has taken over", project);
                }
                TimeUnit.NANOSECONDS.timedWait(this, asking > 0 ? Math.min(left, asking) : left);
            }
        }
        return true;
    }

    /** Returns whether a project's starts wait now. */
    public synchronized boolean mustWait(String project) {
        ProjectClaim claim = claim(project);
        if (claim == null) {
            return false;
        }
        boolean asking = askingEndNanos - System.nanoTime() > 0;
        // The hold that follows from any other role may not be in place yet.
        return claim.getRole() == ProjectClaim.Role.OWNER
                ? withoutLease.contains(project) || (!isConfirmed(project) && (asking || claim.getNeedsConfirmation()))
                : asking && !claim.equals(applied.get(project));
    }

    private @Nullable ProjectClaim claim(String project) {
        return claims.read().getProjectsList().stream()
                .filter(claim -> claim.getName().equals(project) && claim.getRole() != ProjectClaim.Role.STANDBY)
                .findFirst()
                .orElse(null);
    }
}
