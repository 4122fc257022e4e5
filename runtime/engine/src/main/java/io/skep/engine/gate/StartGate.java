package io.skep.engine.gate;

import io.skep.common.EngineException;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.Volume;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Applies the {@link StartRule}s to each start of a container. Of two containers that exclude each other and start at
 * the same time, exactly one is admitted. Thread-safe.
 */
public final class StartGate {

    /** Counts a container as running until its record says so. */
    public interface Permit extends AutoCloseable {
        @Override
        void close();
    }

    private final Supplier<List<ContainerRecord>> containers;
    private final HeldData holds;
    private final ProjectHomes homes;
    private final StackDataRule stackData;
    private final List<StartRule> rules;

    private volatile Supplier<UpdateWatch> updates = () -> UpdateWatch.NONE;

    /** The IDs of the containers with a permit. */
    private final Set<String> starting = new HashSet<>();

    /**
     * @param containers all containers of the engine
     * @param volumes finds a volume by its name
     * @param directory keeps the holds
     * @param runDirectory does not survive a reboot
     */
    public StartGate(
            Supplier<List<ContainerRecord>> containers,
            Function<String, @Nullable Volume> volumes,
            StackClaimStore stackClaims,
            ReplacementGate replacement,
            Path directory,
            Path runDirectory) {
        this.containers = containers;
        DataLocations locations = new DataLocations(volumes);
        this.holds = new HeldData(directory, locations);
        this.homes = new ProjectHomes(stackClaims, holds, runDirectory.resolve("confirmed-projects"), replacement);
        this.stackData = new StackDataRule(stackClaims, locations);
        this.rules = List.of(stackData, new TaskWriterRule(volumes), new SecondServerRule(locations));
    }

    public UpdateWatch updates() {
        return updates.get();
    }

    public void setUpdates(Supplier<UpdateWatch> watch) {
        updates = watch;
    }

    public HeldData holds() {
        return holds;
    }

    /** A start waits there before it takes its container's lock. */
    public ProjectHomes homes() {
        return homes;
    }

    /**
     * Refuses a new container that could not start whatever else runs. Compose creates all containers of a project
     * before it starts one, so no part of that project starts.
     *
     * @throws EngineException CONFLICT, caused by a {@link StartRefusal}
     */
    public void checkCreation(ContainerRecord container) {
        checkHolds(container);
        throwFirst("create", container, stackData.check(container, List.of()));
    }

    /** The part of {@link #checkCreation} that also takes a container without its mounts. */
    public void checkHolds(ContainerRecord container) {
        throwFirst("create", container, holds.checkCreation(container));
    }

    /** Returns why a container would be refused now. */
    public List<StartRefusal> refusals(ContainerRecord container) {
        return Writers.mounts(container).isEmpty() ? List.of() : check(container, others(container));
    }

    /**
     * Admits a container that is about to start.
     *
     * @throws EngineException CONFLICT, caused by a {@link StartRefusal}
     */
    public Permit admit(ContainerRecord container) {
        throwFirst("start", container, holds.checkStart(container));
        if (Writers.mounts(container).isEmpty()) {
            return () -> {};
        }
        Set<String> checked = new HashSet<>();
        List<ContainerRecord> unchecked = others(container);
        do {
            // The rules run without the lock, as a bind source may be on a server that hangs.
            throwFirst("start", container, check(container, unchecked));
            unchecked.forEach(other -> checked.add(other.getId()));
            unchecked = enter(container, checked);
        } while (!unchecked.isEmpty());
        return () -> leave(container);
    }

    private List<StartRefusal> check(ContainerRecord container, List<ContainerRecord> others) {
        return rules.stream()
                .flatMap(rule -> rule.check(container, others).stream())
                .toList();
    }

    private static void throwFirst(String action, ContainerRecord container, List<StartRefusal> refusals) {
        if (!refusals.isEmpty()) {
            StartRefusal first = refusals.getFirst();
            throw new EngineException(
                    EngineException.Kind.CONFLICT,
                    "cannot " + action + " container " + container.getName() + ": " + first.getMessage(),
                    first);
        }
    }

    /** Gives the container its permit, or else returns the containers that have started since the check. */
    private synchronized List<ContainerRecord> enter(ContainerRecord container, Set<String> checked) {
        List<ContainerRecord> unchecked = others(container).stream()
                .filter(other -> !checked.contains(other.getId()))
                .toList();
        if (unchecked.isEmpty()) {
            starting.add(container.getId());
        }
        return unchecked;
    }

    private synchronized void leave(ContainerRecord container) {
        starting.remove(container.getId());
    }

    private synchronized List<ContainerRecord> others(ContainerRecord container) {
        return containers.get().stream()
                .filter(other -> !other.getId().equals(container.getId())
                        && (starting.contains(other.getId()) || holdsItsData(other, container)))
                .toList();
    }

    /** A container keeps its data between two runs, except against another that restarts, or neither would start. */
    private static boolean holdsItsData(ContainerRecord other, ContainerRecord container) {
        return switch (other.getState().getStatus()) {
            case RUNNING, PAUSED -> true;
            case RESTARTING -> container.getState().getStatus() != ContainerStatus.RESTARTING;
            case CREATED, REMOVING, EXITED, DEAD, UNRECOGNIZED -> false;
        };
    }
}
