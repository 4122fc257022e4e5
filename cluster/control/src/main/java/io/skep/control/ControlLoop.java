package io.skep.control;

import io.skep.common.label.ShutdownRecord;
import io.skep.control.cluster.NodeLiveness;
import io.skep.control.command.CommandHandler;
import io.skep.control.model.CommandException;
import io.skep.control.model.IdSource;
import io.skep.control.model.Loop;
import io.skep.control.model.TaskLimit;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.store.Event;
import io.skep.store.Transaction;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the leader's commands and control loops, one step at a time.
 *
 * <p>A manager creates one from its current state when it becomes leader and discards it when it loses leadership. Each
 * step executes the pending commands and then runs every control loop on the changes, all in one transaction. Live
 * sessions, which are not in the state, are tracked here; the constructor rebuilds everything else from the state.
 *
 * <p>Within a step the loops run in the order of {@link LoopPhases} until none makes a change, so a new service has
 * allocated and scheduled tasks by the end of the step. Each loop observes all earlier changes before its turn. A loop
 * makes at most {@value #CHANGES_PER_LOOP_MAX} changes per step and continues in the next step, which follows
 * immediately, so other commands are served in between. If a step throws, this object and its transaction are unusable:
 * create a new one from the last committed state. Not thread-safe.
 */
public final class ControlLoop {
    /**
     * The approximate limit on one loop's changes per step. It bounds the duration of a step and the size of its log
     * entry: about fifteen loops, 200 bytes per task change.
     */
    public static final int CHANGES_PER_LOOP_MAX = 400;

    /** The limit while users send commands. Each response waits for the current step, and then for its own. */
    static final int CHANGES_BESIDE_COMMAND_MAX = 50;

    /** Commands come in bursts, as in the deployment of a stack. */
    static final Duration NEXT_COMMAND_WITHIN = Duration.ofMillis(250);

    /**
     * The maximum number of rounds per step. If the loops have not converged by then, the next step follows at once.
     */
    private static final int ROUNDS_MAX = 100;

    private static final Logger LOG = LoggerFactory.getLogger(ControlLoop.class);

    private final Handler handler;
    private final List<Loop> loops;
    private Instant shortStepsUntil = Instant.MIN;

    /**
     * The result of a command, or its error.
     *
     * @param requestId the ID of the command
     * @param result returned to the caller once the transaction is committed
     * @param error the reason why the command had no effect
     */
    public record Outcome(
            String requestId,
            @Nullable CommandResult result,
            @Nullable CommandException error) {}

    /**
     * The output of a step, apart from the changes in its transaction.
     *
     * @param outcomes one per command, in order
     * @param nextWake the deadline for the next step, or null if only events can cause changes
     */
    public record Step(List<Outcome> outcomes, @Nullable Instant nextWake) {
        public Step {
            outcomes = List.copyOf(outcomes);
        }
    }

    /** Executes one command, or rejects it with a {@link CommandException}. */
    @FunctionalInterface
    interface Handler {
        CommandResult handle(Transaction transaction, Instant now, Command command);
    }

    /** Creates a control loop without a limit on the slots of a service. */
    public ControlLoop(ClusterState state, Instant now, IdSource ids, Supplier<List<Member>> members) {
        this(state, now, ids, members, Long.MAX_VALUE, _ -> false);
    }

    /**
     * Creates the control loop of a new leader.
     *
     * @param members the current Raft members, which are not part of the state
     * @param slotsMax a service with more slots than this, which predates the {@link TaskLimit}, gets no new ones
     * @param bootedSince whether the leader's host has booted since a shutdown began
     */
    public ControlLoop(
            ClusterState state,
            Instant now,
            IdSource ids,
            Supplier<List<Member>> members,
            long slotsMax,
            Predicate<ShutdownRecord> bootedSince) {
        NodeLiveness liveness = new NodeLiveness(state, now);
        LoopPhases phases = new LoopPhases(state, now, ids, liveness, slotsMax);
        this.loops = phases.allLoops(bootedSince);
        this.handler = withSurveys(phases.commands(members), loops);
    }

    /** Returns a handler that passes the volume survey of each accepted command on to the loops. */
    static Handler withSurveys(CommandHandler commands, List<Loop> loops) {
        return (transaction, now, command) -> {
            CommandResult result = commands.handle(transaction, now, command);
            if (command.hasVolumeSurvey()) {
                loops.forEach(loop -> loop.surveyed(command.getVolumeSurvey()));
            }
            return result;
        };
    }

    ControlLoop(Handler handler, List<Loop> loops) {
        this.handler = handler;
        this.loops = List.copyOf(loops);
    }

    /** Runs a step with {@code now} as the wall clock time. */
    public Step step(Transaction transaction, Instant now, List<Command> commands) {
        return step(transaction, now, now, commands);
    }

    /**
     * Runs the commands and all control loops.
     *
     * @param transaction receives the changes, and must start from the result of the previous step. The loops also
     *     observe changes that it already contains
     * @param now the time of the step, which must not go backwards
     * @param wallClock the leader's clock, for schedules
     */
    public Step step(Transaction transaction, Instant now, Instant wallClock, List<Command> commands) {
        loops.forEach(loop -> loop.setWallClock(wallClock));
        List<Outcome> outcomes = new ArrayList<>(commands.size());
        for (Command command : commands) {
            outcomes.add(run(transaction, now, command));
        }
        if (commands.stream().anyMatch(ControlLoop::isFromUser)) {
            shortStepsUntil = now.plus(NEXT_COMMAND_WITHIN);
        }
        int changesMax = now.isBefore(shortStepsUntil) ? CHANGES_BESIDE_COMMAND_MAX : CHANGES_PER_LOOP_MAX;
        return new Step(outcomes, runUntilStable(transaction, now, changesMax) ? earliestWake() : now);
    }

    private Outcome run(Transaction transaction, Instant now, Command command) {
        String requestId = command.getRequestId();
        CommandResult known = requestId.isEmpty() ? null : transaction.state().commandResult(requestId);
        if (known != null) {
            return new Outcome(requestId, known, null);
        }
        Transaction.Savepoint savepoint = transaction.savepoint();
        try {
            CommandResult result = handler.handle(transaction, now, command);
            if (!requestId.isEmpty() && needsDeduplication(command)) {
                transaction.recordResult(requestId, result);
            }
            return new Outcome(requestId, result, null);
        } catch (CommandException refusal) {
            transaction.rollBack(savepoint);
            return new Outcome(requestId, null, refusal);
        } catch (RuntimeException e) {
            // The command would fail again at every leader it is sent to, and must not take them down one by one.
            transaction.rollBack(savepoint);
            LOG.error("control: failed to execute command {}: request.id={}", command.getKindCase(), requestId, e);
            return new Outcome(
                    requestId,
                    null,
                    new CommandException(
                            CommandException.Code.UNKNOWN,
                            "internal error while executing the command (see the leader's log): "
                                    + Objects.requireNonNullElse(e.getMessage(), "no details")));
        }
    }

    /** Returns whether executing a command twice would do harm. Reports and dry runs are idempotent. */
    private static boolean needsDeduplication(Command command) {
        return isFromUser(command) && !command.getRotateData().getDryRun();
    }

    private static boolean isFromUser(Command command) {
        return switch (command.getKindCase()) {
            case REGISTER_NODE,
                    REPORT_SESSIONS,
                    REPORT_TASK_STATUS,
                    REPORT_VOLUME,
                    COMPLETE_CERTIFICATE,
                    KIND_NOT_SET -> false;
            default -> true;
        };
    }

    /** Runs the loops until none makes a change; returns false if a limit stopped them first. */
    private boolean runUntilStable(Transaction transaction, Instant now, int changesMax) {
        int delivered = 0;
        int[] left = new int[loops.size()];
        Arrays.fill(left, changesMax);
        boolean cut = false;
        for (int round = 0; round < ROUNDS_MAX; round++) {
            int before = transaction.events().size();
            for (int i = 0; i < left.length; i++) {
                delivered = deliver(transaction, delivered);
                transaction.setChangeBudget(left[i]);
                loops.get(i).act(transaction, now);
                cut |= transaction.isFull();
                left[i] = Math.max(0, left[i] - (transaction.events().size() - delivered));
                if (loops.get(i).suspendsLaterLoops()) {
                    break;
                }
            }
            delivered = deliver(transaction, delivered);
            if (transaction.events().size() == before) {
                return !cut;
            }
        }
        LOG.error(
                "control: loops did not converge after {} changes in one step",
                transaction.events().size());
        return false;
    }

    private int deliver(Transaction transaction, int delivered) {
        List<Event<?>> events = transaction.events();
        int end = events.size();
        for (int i = delivered; i < end; i++) {
            for (Loop loop : loops) {
                loop.observe(events.get(i), transaction.state());
            }
        }
        return end;
    }

    private @Nullable Instant earliestWake() {
        Instant earliest = null;
        for (Loop loop : loops) {
            Instant wake = loop.nextWake();
            if (wake != null && (earliest == null || wake.isBefore(earliest))) {
                earliest = wake;
            }
            if (loop.suspendsLaterLoops()) {
                break;
            }
        }
        return earliest;
    }
}
