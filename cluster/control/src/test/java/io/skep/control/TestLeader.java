package io.skep.control;

import io.skep.control.cluster.NetworkKeyRotator;
import io.skep.control.cluster.NodeLiveness;
import io.skep.control.cluster.RootCaRotator;
import io.skep.control.command.CommandHandler;
import io.skep.control.model.IdSource;
import io.skep.control.network.allocator.Allocator;
import io.skep.control.service.orchestrator.RestartSupervisor;
import io.skep.control.service.orchestrator.Slots;
import io.skep.control.service.orchestrator.TaskReaper;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.store.Transaction;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A leader with commands, allocator, reaper and liveness tracking. Tests play the orchestrators and the scheduler. */
public final class TestLeader {
    private final ReplicatedTestState world;
    private final ControlLoop loop;

    /** The Raft members. */
    public List<Member> members = List.of();

    private @Nullable Instant nextWake;

    public TestLeader(ReplicatedTestState world, IdSource ids) {
        this.world = world;
        NodeLiveness liveness = new NodeLiveness(world.state(), world.now());
        Slots slots = new Slots(world.state(), ids);
        loop = new ControlLoop(
                new CommandHandler(ids, liveness, () -> members)::handle,
                List.of(
                        liveness,
                        slots,
                        new Allocator(world.state()),
                        new TaskReaper(world.state(), slots, new RestartSupervisor(world.state(), slots)),
                        new NetworkKeyRotator(world.now(), ids),
                        new RootCaRotator(ids)));
        step();
    }

    public ClusterState state() {
        return world.state();
    }

    /** Runs a command and the loops, and commits. */
    public CommandResult run(Command.Builder command) {
        ControlLoop.Outcome outcome = attempt(command);
        if (outcome.error() != null) {
            throw outcome.error();
        }
        if (outcome.result() == null) {
            throw new AssertionError("an outcome without result and refusal");
        }
        return outcome.result();
    }

    public ControlLoop.Outcome attempt(Command.Builder command) {
        Transaction transaction = world.begin();
        ControlLoop.Step step = loop.step(transaction, world.now(), List.of(command.build()));
        world.commit(transaction);
        nextWake = step.nextWake();
        return step.outcomes().getFirst();
    }

    /** Applies changes on behalf of another control loop, runs a step, and commits. */
    public void change(Consumer<Transaction> changes) {
        Transaction transaction = world.begin();
        changes.accept(transaction);
        nextWake = loop.step(transaction, world.now(), List.of()).nextWake();
        world.commit(transaction);
    }

    public void step() {
        change(transaction -> {});
    }

    /** Advances the clock, and runs a step at each of the leader's deadlines. */
    public void advance(Duration time) {
        Instant end = world.now().plus(time);
        while (nextWake != null && !nextWake.isAfter(end)) {
            world.advance(Duration.between(world.now(), nextWake));
            step();
        }
        world.advance(Duration.between(world.now(), end));
    }
}
