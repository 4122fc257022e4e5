package io.skep.raft;

import com.google.protobuf.ByteString;
import io.skep.raft.RaftEffect.Apply;
import io.skep.raft.RaftEffect.Completed;
import io.skep.raft.RaftEffect.DiskEffect;
import io.skep.raft.RaftEffect.Failed;
import io.skep.raft.RaftEffect.LeadershipChanged;
import io.skep.raft.RaftEffect.LogMessage;
import io.skep.raft.RaftEffect.Restore;
import io.skep.raft.RaftEffect.Send;
import io.skep.raft.RaftEffect.TakeSnapshot;
import io.skep.wire.RaftEntry;
import io.skep.wire.RaftEntryType;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A cluster under virtual time, decided by a seed. It suffers the faults of a {@link FaultMix}, and {@link RaftSafety}
 * checks each step. At the end all faults are removed, and the cluster must converge.
 *
 * <p>{@code java io.skep.raft.RaftSimulation FIRST_SEED COUNT [trace]} runs many or shows one.
 */
final class RaftSimulation {
    private static final RaftLimits LIMITS = new RaftLimits(25, 16 << 10, 6, 4 << 10, 1 << 20, 3000);
    private static final long FIRST_FAULT_MILLIS = 3000;
    private static final long FAULTS_MILLIS = 15_000;
    private static final long END_MILLIS = 35_000;

    private record Event(long at, long order, Runnable what) {}

    /**
     * A pending client request.
     *
     * @param value the proposed value, or empty
     * @param mustSee the commit index when a read started, or 0
     */
    private record Ticket(String value, long mustSee) {}

    private final long seed;
    private final Random random;
    private final boolean trace;
    private final PriorityQueue<Event> events =
            new PriorityQueue<>(Comparator.comparingLong(Event::at).thenComparingLong(Event::order));
    private final Map<String, Machine> machines = new TreeMap<>();
    private final RaftSafety safety = new RaftSafety();
    private final FaultMix mix;
    private final Set<String> acknowledged = new HashSet<>();
    private final Set<String> blocked = new HashSet<>();
    private final Map<Long, Integer> proposedInTerm = new HashMap<>();
    private long now;
    private long order;
    private int values;
    private boolean faults = true;
    private boolean wiped;
    private boolean removed;
    private int eventsNow;
    private int reads;

    private RaftTiming timing = RaftTiming.DEFAULT;

    RaftSimulation(long seed, boolean trace) {
        this.seed = seed;
        this.random = new Random(new SplittableRandom(seed).nextLong());
        this.mix = FaultMix.draw(random);
        this.trace = trace;
    }

    /** Runs the whole simulation. A failure message includes the seed. */
    String run() {
        try {
            simulate();
            return "seed " + seed + ": " + acknowledged.size() + " of " + values + " values acknowledged, " + reads
                    + " reads, " + safety.elections() + " elections, " + safety.commitIndex() + " entries";
        } catch (RuntimeException | IOException | AssertionError e) {
            throw new AssertionError("seed " + seed + " at " + now + " ms: " + e.getMessage(), e);
        }
    }

    private void form() {
        for (String id : List.of("a", "b", "c")) {
            machines.put(id, new Machine(id));
        }
        machine("a").boot(RaftStorage::bootstrap);
        machine("b").boot(RaftStorage::join);
        machine("c").boot(RaftStorage::join);
        at(500, () -> add("b"));
        at(510, () -> add("c"));
    }

    private void simulate() throws IOException {
        form();
        at(1000, this::generateLoad);
        at(FIRST_FAULT_MILLIS, this::scheduleFault);
        at(FAULTS_MILLIS, this::heal);
        runEvents();
        checkConvergence();
    }

    /**
     * Removes one of two managers, and cuts the leader's power before it has persisted the removal. It must become the
     * leader again, with or without the other manager.
     */
    void loseRemoval() throws IOException {
        faults = false;
        for (String id : List.of("a", "b")) {
            machines.put(id, new Machine(id));
        }
        machine("a").boot(RaftStorage::bootstrap);
        machine("b").boot(RaftStorage::join);
        at(500, () -> add("b"));
        at(3000, () -> {
            for (Machine machine : machines.values()) {
                if (machine.ready()) {
                    machine.slowMillis = 500;
                    remove(machine.id.equals("a") ? "b" : "a");
                    after(200, () -> {
                        machine.slowMillis = 0;
                        machine.crash(true);
                    });
                }
            }
        });
        runEvents();
        checkConvergence();
    }

    /** All managers stall at once, as on a paused virtual machine or a swapping host. Returns the later elections. */
    int electionsAfterStall() throws IOException {
        faults = false;
        form();
        int[] before = new int[1];
        at(FIRST_FAULT_MILLIS + random.nextInt(1000), () -> {
            before[0] = safety.elections();
            long until = now + 1300 + random.nextInt(3000);
            machines.values().forEach(machine -> machine.stalledUntil = until);
        });
        runEvents();
        checkConvergence();
        return safety.elections() - before[0];
    }

    /** The leader stalls for a garbage collection, and later both followers do. Returns the elections since then. */
    int electionsAfterCollections(Duration startTime) throws IOException {
        faults = false;
        timing = RaftTiming.DEFAULT.withStartTime(startTime);
        form();
        int[] before = new int[1];
        long first = FIRST_FAULT_MILLIS + random.nextInt(1000);
        at(first, () -> before[0] = safety.elections());
        for (boolean leader : List.of(true, false)) {
            at(
                    first + (leader ? 0 : 4000),
                    () -> machines.values().stream()
                            .filter(machine -> machine.ready() == leader)
                            .forEach(machine -> machine.stalledUntil = now + 1800));
        }
        runEvents();
        checkConvergence();
        return safety.elections() - before[0];
    }

    private void runEvents() {
        while (now < END_MILLIS) {
            Event event = events.poll();
            if (event == null) {
                throw new AssertionError("nothing is left to happen");
            }
            eventsNow = event.at() > now ? 0 : eventsNow + 1;
            if (eventsNow > 10_000) {
                throw new AssertionError("it does not stop");
            }
            now = Math.max(now, event.at());
            event.what().run();
        }
    }

    private void at(long time, Runnable what) {
        events.add(new Event(time, order++, what));
    }

    private void after(long millis, Runnable what) {
        at(now + millis, what);
    }

    private Machine machine(String id) {
        Machine machine = machines.get(id);
        if (machine == null) {
            throw new AssertionError("no machine " + id);
        }
        return machine;
    }

    private Machine anyMachine() {
        List<Machine> all = List.copyOf(machines.values());
        return all.get(random.nextInt(all.size()));
    }

    private void trace(String text) {
        if (trace) {
            System.out.println(now + " " + text);
        }
    }

    // Client load

    private void generateLoad() {
        for (Machine machine : machines.values()) {
            if (machine.ready()) {
                int count = 1 + random.nextInt(4);
                for (int i = 0; i < count; i++) {
                    machine.propose();
                }
            }
        }
        if (random.nextInt(2) == 0) {
            target().read();
        }
        if (now < END_MILLIS - 12_000) {
            after(10 + random.nextInt(60), this::generateLoad);
        }
    }

    private void add(String id) {
        Machine target = machine(id);
        for (Machine machine : machines.values()) {
            if (machine.ready()) {
                machine.input(new RaftInput.PutMember(machine.ticket(), id, target.address));
                return;
            }
        }
        after(300, () -> add(id));
    }

    private void remove(String id) {
        for (Machine machine : machines.values()) {
            if (machine.ready()) {
                machine.input(new RaftInput.RemoveMember(machine.ticket(), id));
                return;
            }
        }
    }

    // Faults

    /** Picks a random machine, with a bias toward those in the leader role. */
    private Machine target() {
        List<Machine> leading =
                machines.values().stream().filter(Machine::leads).toList();
        return leading.isEmpty() || random.nextBoolean() ? anyMachine() : leading.get(random.nextInt(leading.size()));
    }

    /** No faults are injected while the cluster forms. */
    private boolean isFaulty() {
        return faults && now >= FIRST_FAULT_MILLIS;
    }

    private void scheduleFault() {
        if (faults) {
            inject(target());
            after(20 + random.nextInt(mix.pauseMillisMax()), this::scheduleFault);
        }
    }

    /** Sometimes injects a fault right after a critical step, which faults at random times seldom hit. */
    private void maybeInjectAfterCriticalStep(Machine machine) {
        if (now > FIRST_FAULT_MILLIS && random.nextInt(mix.ambushOneIn()) == 0) {
            after(random.nextInt(8), () -> {
                if (faults) {
                    inject(random.nextInt(4) == 0 ? anyMachine() : machine);
                }
            });
        }
    }

    private void inject(Machine machine) {
        FaultMix.Fault fault = mix.faults().get(random.nextInt(mix.faults().size()));
        trace(fault + " " + machine.id);
        switch (fault) {
            case CRASH -> machine.crash(random.nextBoolean());
            case CRASH_IN_WRITE -> machine.disk.losePowerAfter(random.nextInt(12));
            case CUT -> blocked.add(machine.id + ">" + anyMachine().id);
            case ISOLATE -> split(Set.of(machine.id));
            case SPLIT -> split(Set.copyOf(List.of(machine.id, anyMachine().id)));
            case RECONNECT -> blocked.clear();
            case STALL -> machine.stalledUntil = Math.max(machine.stalledUntil, now + random.nextInt(2000));
            case SLOW_DISK -> {
                machine.slowMillis = random.nextInt(400);
                after(2000, () -> machine.slowMillis = 0);
            }
            case SLOW_ELECTION -> {
                // Votes that take longer than a round lead to split votes, and to answers for earlier terms.
                for (Machine each : machines.values()) {
                    each.slowMillis = random.nextInt(900);
                    after(3000, () -> each.slowMillis = 0);
                    each.input(new RaftInput.Disconnected(machine.id));
                }
                machine.crash(false);
            }
            case FULL_DISK -> {
                machine.disk.full(true);
                after(500 + random.nextInt(3000), () -> machine.disk.full(false));
            }
            case MEMBERSHIP -> {
                for (int changes = 1 + random.nextInt(2); changes > 0; changes--) {
                    changeMembership(anyMachine());
                }
            }
            case TRANSFER -> machine.input(new RaftInput.TransferLeadership(machine.ticket()));
            case DISCONNECT -> machines.values().forEach(other -> other.input(new RaftInput.Disconnected(machine.id)));
            case WIPE -> wipe(machine);
        }
    }

    private void split(Set<String> side) {
        for (String one : side) {
            for (String other : machines.keySet()) {
                if (!side.contains(other)) {
                    blocked.add(one + ">" + other);
                    blocked.add(other + ">" + one);
                }
            }
        }
    }

    private void changeMembership(Machine machine) {
        if (machines.size() < 5 && random.nextBoolean()) {
            String id = String.valueOf((char) ('a' + machines.size()));
            machines.put(id, new Machine(id));
            machine(id).boot(RaftStorage::join);
            add(id);
        } else if (random.nextBoolean() && !wiped) {
            removed = true;
            remove(machine.id);
        } else {
            add(machine.id);
        }
    }

    /** A cluster survives one lost directory, and only if the other voters are a majority. */
    private void wipe(Machine machine) {
        if (!wiped && !removed) {
            wiped = true;
            machine.crash(true);
            machine.disk.wipe();
        }
    }

    private void heal() {
        trace("heal");
        faults = false;
        blocked.clear();
        for (Machine machine : machines.values()) {
            machine.disk.full(false);
            machine.disk.losePowerAfter(-1);
            machine.slowMillis = 0;
            machine.stalledUntil = 0;
            if (machine.core == null) {
                machine.boot(RaftStorage::join);
            }
        }
    }

    // Checks

    private void checkConvergence() {
        List<ByteString> longest = List.of();
        for (Machine machine : machines.values()) {
            List<ByteString> entries = machine.state.entries();
            if (entries.size() > longest.size()) {
                longest = entries;
            }
        }
        Set<String> seen = new HashSet<>();
        Map<Integer, Integer> next = new HashMap<>();
        for (ByteString entry : longest) {
            String value = entry.toStringUtf8();
            if (!seen.add(value)) {
                throw new AssertionError("applied twice: " + value);
            }
            String[] parts = value.split("-", -1);
            int term = Integer.parseInt(parts[0]);
            int number = Integer.parseInt(parts[1]);
            if (number != next.getOrDefault(term, 0)) {
                throw new AssertionError(
                        value + " was applied, but number " + next.getOrDefault(term, 0) + " of its term was not");
            }
            next.put(term, number + 1);
        }
        for (String value : acknowledged) {
            if (!seen.contains(value)) {
                throw new AssertionError("acknowledged and lost: " + value);
            }
        }
        Machine leader = null;
        for (Machine machine : machines.values()) {
            RaftCore core = machine.core;
            if (core != null && core.ready() && (leader == null || core.term() > leader.term())) {
                leader = machine;
            }
        }
        if (leader == null || leader.core == null) {
            throw new AssertionError("no leader long after all was healed");
        }
        for (RaftCore.MemberView view : leader.core.memberViews()) {
            Machine machine = machine(view.nodeId());
            if (!machine.state.entries().equals(leader.state.entries())) {
                throw new AssertionError(view.nodeId() + " differs from the leader " + leader.id + " long after all was"
                        + " healed: " + machine.state.entries().size() + " and "
                        + leader.state.entries().size() + " entries");
            }
            if (!view.voter()) {
                throw new AssertionError(view.nodeId() + " still has no vote long after all was healed");
            }
        }
        if (leader.core.log().lastIndex() - leader.core.log().startIndex() > 4L * LIMITS.snapshotEntries()) {
            throw new AssertionError("the log was not kept short");
        }
    }

    /** One simulated manager and its disk, which survives crashes. */
    private final class Machine {
        private final String id;
        private final String address;
        private final MemoryDisk disk;
        private ListStateMachine state = new ListStateMachine();
        private @Nullable RaftCore core;
        private @Nullable SnapshotFiles snapshots;
        private @Nullable DiskWorker worker;
        private final List<DiskEffect> diskWork = new ArrayList<>();
        private boolean diskBusy;
        private int slowMillis;
        private int life;
        private long wakeAt = Long.MAX_VALUE;
        private final Map<Long, Ticket> tickets = new HashMap<>();
        private long lastTicket;
        private long applied;
        private long stalledUntil;
        private final List<Runnable> afterStall = new ArrayList<>();
        private StableLog stable;

        private Machine(String id) {
            this.id = id;
            this.address = id + ":1";
            this.disk = new MemoryDisk(random);
            this.stable = StableLog.of(disk);
        }

        private boolean leads() {
            RaftCore running = core;
            return running != null && running.role() == RaftState.Role.LEADER;
        }

        /** Rereading the files is slow, so it is usually skipped after a plain append that was fully synced. */
        private void updateStable(List<DiskEffect> work, List<RaftInput> results) {
            List<RaftEffect.Persist> writes = work.stream()
                    .filter(RaftEffect.Persist.class::isInstance)
                    .map(RaftEffect.Persist.class::cast)
                    .toList();
            boolean plain = results.stream()
                            .allMatch(result ->
                                    result instanceof RaftInput.Persisted || result instanceof RaftInput.ChunkRead)
                    && disk.isLogSynced()
                    && writes.stream()
                            .allMatch(write -> write.hardState() == null
                                    && write.entries().stream()
                                            .allMatch(entry -> entry.getIndex() > stable.lastIndex()))
                    && results.stream().anyMatch(RaftInput.Persisted.class::isInstance) == !writes.isEmpty();
            if (plain && random.nextInt(100) > 0) {
                stable = stable.after(writes);
            } else {
                readStable();
            }
        }

        private void readStable() {
            stable = StableLog.of(disk);
            safety.synced(id, stable);
        }

        private boolean ready() {
            RaftCore running = core;
            return running != null && running.ready();
        }

        private long term() {
            RaftCore running = core;
            return running == null ? 0 : running.term();
        }

        private void boot(Opener opener) {
            try {
                RaftStorage.Opened opened = opener.open(
                        disk, new RaftSettings(id, address, Path.of(id), new TestKeys(), RaftTiming.DEFAULT, LIMITS));
                state = new ListStateMachine();
                applied = 0;
                readStable();
                snapshots = opened.snapshots();
                worker = new DiskWorker(opened.logFiles(), opened.snapshots());
                if (opened.snapshot().getIndex() > 0) {
                    restore(opened.snapshot().getIndex());
                }
                RaftCore started = new RaftCore(
                        id, address, timing, LIMITS, random, opened.hardState(), opened.log(), opened.snapshot(), now);
                core = started;
                safety.started(id, started, stable);
                trace("boot " + id + " in term " + opened.hardState().getTerm() + " with entries to "
                        + opened.log().lastIndex());
                step(List.of());
            } catch (MemoryDisk.PowerLoss e) {
                crash(random.nextBoolean());
            } catch (IOException e) {
                if (String.valueOf(e.getMessage()).contains("No space")) {
                    after(300, () -> bootAgain());
                } else {
                    throw RaftSafety.violation(
                            RaftSafety.Rule.PERSISTENCE, id + " does not start again: " + e.getMessage());
                }
            }
        }

        private void bootAgain() {
            if (core == null) {
                boot(RaftStorage::join);
            }
        }

        /** Crashes the manager, by a power loss or by killing only the process. */
        private void crash(boolean power) {
            trace("crash " + id);
            life++;
            core = null;
            worker = null;
            diskWork.clear();
            diskBusy = false;
            tickets.clear();
            afterStall.clear();
            stalledUntil = 0;
            wakeAt = Long.MAX_VALUE;
            disk.losePowerAfter(-1);
            if (power) {
                disk.powerLost();
            }
            for (Machine other : machines.values()) {
                if (other != this && random.nextInt(4) > 0) {
                    after(1, () -> other.input(new RaftInput.Disconnected(id)));
                }
            }
            after(random.nextInt(mix.restartMillisMax()), this::bootAgain);
        }

        private long ticket() {
            tickets.put(++lastTicket, new Ticket("", 0));
            return lastTicket;
        }

        private void propose() {
            RaftCore running = core;
            if (running == null || now < stalledUntil || !afterStall.isEmpty()) {
                return;
            }
            long term = running.term();
            int number = proposedInTerm.merge(term, 1, Integer::sum) - 1;
            String value = term + "-" + number + "-" + "x".repeat(random.nextInt(200));
            values++;
            tickets.put(++lastTicket, new Ticket(value, 0));
            input(new RaftInput.Propose(lastTicket, term, ByteString.copyFromUtf8(value)));
        }

        private void read() {
            if (core != null) {
                tickets.put(++lastTicket, new Ticket("", safety.commitIndex()));
                input(new RaftInput.Read(lastTicket));
            }
        }

        private void input(RaftInput input) {
            if (core != null) {
                step(List.of(input));
            }
        }

        private void step(List<RaftInput> inputs) {
            RaftCore running = core;
            if (running == null) {
                return;
            }
            if (now < stalledUntil) {
                if (afterStall.isEmpty()) {
                    later(stalledUntil - now, Machine::resume);
                }
                afterStall.add(() -> step(inputs));
                return;
            }
            if (!afterStall.isEmpty()) {
                resume();
            }
            RaftSafety.Before before = RaftSafety.Before.of(running);
            List<RaftEffect> effects = running.step(now, inputs);
            safety.stepped(id, before, inputs, running, stable);
            effects.forEach(this::perform);
            if (before.leader() != leads()
                    || !before.hardState().equals(running.hardState())
                    || !before.membership().equals(running.log().membership().toWire())) {
                maybeInjectAfterCriticalStep(this);
            }
            long deadline = Math.max(running.deadline(), now);
            if (deadline < wakeAt || wakeAt <= now) {
                wakeAt = deadline;
                int current = life;
                at(deadline, () -> {
                    if (life == current) {
                        wakeAt = Long.MAX_VALUE;
                        step(List.of());
                    }
                });
            }
        }

        private void resume() {
            List<Runnable> waiting = List.copyOf(afterStall);
            afterStall.clear();
            waiting.forEach(Runnable::run);
        }

        private void perform(RaftEffect effect) {
            switch (effect) {
                case Send send -> {
                    safety.sent(id, send.message(), stable);
                    deliver(send);
                }
                case LogMessage note -> trace(id + ": " + note.text());
                case DiskEffect work -> {
                    diskWork.add(work);
                    startDisk();
                }
                case Apply apply -> {
                    for (RaftEntry entry : apply.entries()) {
                        safety.applied(id, applied, entry);
                        applied = entry.getIndex();
                        if (entry.getType() == RaftEntryType.RAFT_ENTRY_TYPE_DATA) {
                            state.apply(entry.getIndex(), entry.getData());
                        }
                    }
                    long index = apply.entries().getLast().getIndex();
                    later(random.nextInt(5), machine -> machine.input(new RaftInput.Applied(index)));
                }
                case Restore restore -> {
                    restore(restore.index());
                    later(random.nextInt(5), machine -> machine.input(new RaftInput.Applied(restore.index())));
                }
                case TakeSnapshot take -> takeSnapshot(take);
                case Completed completed -> completed(completed.ticket(), completed.index());
                case Failed failed -> tickets.remove(failed.ticket());
                case LeadershipChanged changed ->
                    trace(id + ": term " + changed.term() + " leader " + changed.leader() + " ready "
                            + changed.ready());
            }
        }

        /** Runs an action after a delay, unless the manager has crashed meanwhile. */
        private void later(long millis, Consumer<Machine> what) {
            int current = life;
            after(millis, () -> {
                if (life == current) {
                    what.accept(this);
                }
            });
        }

        private void completed(long number, long index) {
            Ticket ticket = tickets.remove(number);
            if (ticket == null) {
                return;
            }
            if (!ticket.value().isEmpty()) {
                safety.proposalCompleted(id, index, ticket.value());
                acknowledged.add(ticket.value());
            } else if (ticket.mustSee() > 0) {
                reads++;
                safety.readCompleted(id, ticket.mustSee(), applied);
            }
        }

        private void deliver(Send send) {
            Machine target = machines.get(send.to());
            if (target == null
                    || !send.address().equals(target.address)
                    || blocked.contains(id + ">" + send.to())
                    || (isFaulty() && random.nextInt(mix.lossOneIn()) == 0)) {
                return;
            }
            int copies = isFaulty() && random.nextInt(mix.lossOneIn()) == 0 ? 2 : 1;
            for (int i = 0; i < copies; i++) {
                long delay = 1L
                        + random.nextInt(
                                isFaulty() && random.nextInt(mix.delayOneIn()) == 0 ? mix.delayMillisMax() : 8);
                after(delay, () -> {
                    if (!blocked.contains(id + ">" + target.id)) {
                        target.input(new RaftInput.Received(id, send.message()));
                    }
                });
            }
        }

        private void startDisk() {
            if (diskBusy) {
                return;
            }
            diskBusy = true;
            later((long) random.nextInt(4) + slowMillis, Machine::runDisk);
        }

        private void runDisk() {
            DiskWorker running = worker;
            if (running == null) {
                return;
            }
            List<DiskEffect> work = List.copyOf(diskWork);
            diskWork.clear();
            List<RaftInput> results;
            try {
                results = running.perform(work);
            } catch (MemoryDisk.PowerLoss e) {
                crash(random.nextBoolean());
                return;
            }
            updateStable(work, results);
            diskBusy = false;
            if (!diskWork.isEmpty()) {
                startDisk();
            }
            step(results);
        }

        private void restore(long index) {
            SnapshotFiles files = snapshots;
            if (files == null) {
                return;
            }
            try (SnapshotFiles.Reader reader = files.read(index)) {
                state.restore(reader);
                if (!Arrays.equals(reader.readAllBytes(), padding(index))) {
                    throw new IOException("its chunks are of different snapshots");
                }
            } catch (IOException e) {
                throw RaftSafety.violation(RaftSafety.Rule.SNAPSHOTS, id + " cannot restore: " + e.getMessage());
            }
            safety.restored(id, applied, index, state.entries());
            applied = index;
        }

        private byte[] padding(long index) {
            byte[] padding = new byte[mix.paddingBytes()];
            Arrays.fill(padding, (byte) index);
            return padding;
        }

        private void takeSnapshot(TakeSnapshot take) {
            safety.snapshotTaken(id, applied, take.meta());
            ReplicatedStateMachine.Snapshot frozen = state.snapshot();
            later(random.nextInt(300), machine -> {
                SnapshotFiles files = machine.snapshots;
                if (files == null) {
                    return;
                }
                RaftInput result;
                try {
                    files.write(take.meta(), out -> {
                        frozen.writeTo(out);
                        out.write(padding(take.meta().getIndex()));
                    });
                    result = new RaftInput.SnapshotTaken(take.meta());
                } catch (MemoryDisk.PowerLoss e) {
                    machine.crash(random.nextBoolean());
                    return;
                } catch (IOException e) {
                    result = new RaftInput.SnapshotFailed(take.meta().getIndex(), String.valueOf(e.getMessage()));
                }
                machine.input(result);
            });
        }
    }

    @FunctionalInterface
    private interface Opener {
        RaftStorage.Opened open(RaftDisk disk, RaftSettings settings) throws IOException;
    }

    /** Runs consecutive seeds; {@code trace} prints every event. */
    public static void main(String[] arguments) {
        long first = Long.parseLong(arguments[0]);
        int count = Integer.parseInt(arguments[1]);
        boolean trace = arguments.length > 2;
        int failed = 0;
        for (long seed = first; seed < first + count; seed++) {
            try {
                System.out.println(new RaftSimulation(seed, trace).run());
            } catch (AssertionError e) {
                System.out.println("FAILED " + e.getMessage());
                failed++;
            }
        }
        System.exit(failed == 0 ? 0 : 1);
    }
}
