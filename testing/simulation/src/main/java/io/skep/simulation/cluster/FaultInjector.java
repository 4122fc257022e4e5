package io.skep.simulation.cluster;

import io.skep.simulation.consensus.SimulatedQuorum.Moment;
import io.skep.simulation.invariants.KeyRules;
import io.skep.simulation.invariants.TaskPredicates;
import io.skep.simulation.invariants.VolumePredicates;
import io.skep.simulation.workload.Action;
import io.skep.simulation.workload.SpecGenerator;
import io.skep.store.Kind;
import io.skep.wire.TaskState;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Random;

/** Injects faults and ends them after a random duration. */
final class FaultInjector {
    private static final List<Moment> MOMENTS = List.of(Moment.values());
    private static final long SECOND = 1_000_000_000L;
    private static final long YEARS = 3 * 365 * 86_400 * SECOND;
    private static final long[] CLOCK_ERRORS = {YEARS, -YEARS, 25 * SECOND, -25 * SECOND};
    private static final long UNTIL_DOWN_NANOS = 7 * SECOND;

    private final SimulatedCluster world;
    private long clocksSteadyNanos;

    FaultInjector(SimulatedCluster world) {
        this.world = world;
    }

    void perform(Action action) {
        Random random = new Random(action.seed());
        List<SimulatedNode> nodes = world.nodes();
        SimulatedNode node = nodes.get(random.nextInt(nodes.size()));
        SimulatedNode other = nodes.get(random.nextInt(nodes.size()));
        // Half of the faults target a manager specifically.
        if (random.nextBoolean()) {
            List<SimulatedNode> managers =
                    nodes.stream().filter(each -> each.manager() != null).toList();
            node = managers.isEmpty() ? node : managers.get(random.nextInt(managers.size()));
        }
        long duration = duration(random);
        SimulatedNode hit = node;
        switch (action.kind()) {
            case KILL -> {
                log(action, hit + " for " + seconds(duration));
                hit.crash(false);
                later(duration, hit::restart);
            }
            case POWER_OFF -> {
                log(action, hit + " for " + seconds(duration));
                hit.crash(true);
                later(duration, hit::restart);
            }
            case STAND_STILL -> {
                log(action, hit + " for " + seconds(duration));
                hit.pause();
                later(duration, hit::resume);
            }
            case CUT -> {
                log(action, hit + " and " + other + " for " + seconds(duration));
                cut(hit, other);
                cut(other, hit);
                later(duration, () -> {
                    heal(hit, other);
                    heal(other, hit);
                });
            }
            case CUT_ONE_WAY -> {
                log(action, "from " + hit + " to " + other + " for " + seconds(duration));
                cut(hit, other);
                later(duration, () -> heal(hit, other));
            }
            case ISOLATE -> {
                int ways = random.nextInt(4);
                log(
                        action,
                        hit + " for " + seconds(duration)
                                + (ways == 0 ? ", inbound only" : ways == 1 ? ", outbound only" : ""));
                for (SimulatedNode each : nodes) {
                    if (ways != 0) {
                        cut(hit, each);
                    }
                    if (ways != 1) {
                        cut(each, hit);
                    }
                }
                later(duration, () -> {
                    for (SimulatedNode each : nodes) {
                        heal(hit, each);
                        heal(each, hit);
                    }
                });
            }
            case BREAK_CONNECTIONS -> {
                log(action, hit.toString());
                for (SimulatedNode each : nodes) {
                    if (random.nextBoolean()) {
                        world.network().breakOne(hit.host, each.host);
                    }
                }
            }
            case SLOW_LINK -> {
                long delay = random.nextInt(800) * 1_000_000L;
                log(action, hit + " and " + other + " by " + delay / 1_000_000 + " ms for " + seconds(duration));
                world.network().slow(hit.host, other.host, delay);
                later(duration, () -> world.network().slow(hit.host, other.host, 0));
            }
            case SLOW_DISK -> {
                long delay = random.nextInt(1500) * 1_000_000L;
                log(action, hit + " by " + delay / 1_000_000 + " ms for " + seconds(duration));
                hit.host.diskDelayNanos = delay;
                later(duration, () -> hit.host.diskDelayNanos = 0);
            }
            case CLOCK_JUMP -> {
                long jump =
                        (random.nextBoolean() ? 1 : -1) * (long) (random.nextDouble() * random.nextInt(7200) * SECOND);
                log(action, hit + " by " + jump / SECOND + " s");
                hit.host.wallOffsetNanos += jump;
            }
            case LOSE_OFFICE -> {
                Moment moment = MOMENTS.get(random.nextInt(MOMENTS.size()));
                int count = 1 + random.nextInt(6);
                log(action, "at occurrence " + count + " of " + moment);
                world.quorum().arm(moment, count);
            }
            case HAND_OVER -> {
                log(action, "to another manager");
                world.quorum().depose();
            }
            case PARTITION -> {
                List<SimulatedNode> side =
                        nodes.stream().filter(each -> random.nextBoolean()).toList();
                log(action, side + " for " + seconds(duration));
                for (SimulatedNode one : side) {
                    for (SimulatedNode each : nodes) {
                        if (!side.contains(each)) {
                            cut(one, each);
                            cut(each, one);
                            later(duration, () -> {
                                heal(one, each);
                                heal(each, one);
                            });
                        }
                    }
                }
            }
            case RESTART_DAEMON -> {
                // Short enough for the node to keep its tasks.
                long away = random.nextLong(3 * SECOND);
                log(action, other + " for " + seconds(away));
                other.crash(false);
                later(away, other::restart);
            }
            case RESTART_MANAGERS -> {
                log(action, "all");
                boolean power = random.nextBoolean();
                for (SimulatedNode each : nodes) {
                    if (each.manager() != null) {
                        each.crash(power);
                        later(random.nextLong(2 * SECOND), each::restart);
                    }
                }
            }
            case REBOOT -> {
                log(action, other + " for " + seconds(duration));
                other.shutDown();
                later(duration, other::restart);
            }
            case KILL_CONTAINER -> {
                log(action, "on " + other);
                other.killContainer(random);
            }
            case HANG_RUNTIME -> {
                long nanos = duration + UNTIL_DOWN_NANOS;
                log(action, "on " + other + " for " + seconds(nanos));
                other.host.runtimeHangs = true;
                for (int left = random.nextInt(4); left > 0; left--) {
                    later(random.nextLong(nanos), () -> other.killContainer(random));
                }
                later(random.nextLong(SECOND, UNTIL_DOWN_NANOS), () -> probeRuntime(other));
                later(nanos, other::resumeRuntime);
            }
            case LOSE_REPORT -> {
                int count = 1 + random.nextInt(5);
                log(action, "report " + count + " of " + other);
                other.host.reportsUntilLoss = count;
            }
            case ISOLATE_JOB -> {
                SimulatedNode busy =
                        SpecGenerator.pick(nodes.stream().filter(this::runsJob).toList(), random);
                if (busy != null) {
                    log(action, busy + " for " + seconds(UNTIL_DOWN_NANOS));
                    isolate(busy, UNTIL_DOWN_NANOS);
                }
            }
            case LOSE_WRITER -> loseWriter(action, random);
            case LOSE_OWNER -> loseOwner(action, random);
            case POWER_CUT -> {
                log(action, "all nodes");
                cutPower(random);
            }
            case WRONG_CLOCK -> {
                long error = CLOCK_ERRORS[random.nextInt(CLOCK_ERRORS.length)];
                for (SimulatedNode each : nodes) {
                    SimulatedNode.ManagerProcess manager = each.manager();
                    if (manager != null && manager.consensus == world.quorum().leader()) {
                        setClockOff(action, each, error, duration);
                    }
                }
            }
            case WRONG_NODE_CLOCK ->
                setClockOff(action, hit, CLOCK_ERRORS[random.nextInt(CLOCK_ERRORS.length)], duration);
            case ROTATE_KEYS -> {
                log(action, "all clocks advance by " + KeyRules.ROTATION_PERIOD.toHours() + " h");
                nodes.forEach(each -> each.host.wallOffsetNanos += KeyRules.ROTATION_PERIOD.toNanos());
            }
            default -> throw new IllegalArgumentException(action.kind() + " is not a fault");
        }
    }

    private void setClockOff(Action action, SimulatedNode machine, long error, long nanos) {
        log(action, machine + " by " + error / SECOND + " s for " + seconds(nanos));
        machine.host.wallOffsetNanos += error;
        if (error > SECOND * 86_400) {
            world.invariants().clocks().onClockAhead(machine.name());
        }
        // Corrected even after faults have ended, because a single manager trusts its clock after a few minutes.
        world.time().afterNanos(nanos, () -> machine.host.wallOffsetNanos -= error);
        clocksSteadyNanos = Math.max(clocksSteadyNanos, world.time().nanos() + nanos);
    }

    /** Returns the time at which the last wrong clock is corrected. */
    long clocksSteadyNanos() {
        return clocksSteadyNanos;
    }

    private void probeRuntime(SimulatedNode machine) {
        if (machine.host.runtimeHangs) {
            machine.reportOutage();
            later(5 * SECOND, () -> probeRuntime(machine));
        }
    }

    /** Isolates a writer's node or kills its daemon, possibly beyond its lease. The container keeps running. */
    private void loseWriter(Action action, Random random) {
        SimulatedNode writer = SpecGenerator.pick(
                world.nodes().stream().filter(this::writesSharedVolume).toList(), random);
        if (writer == null) {
            return;
        }
        long nanos = UNTIL_DOWN_NANOS + random.nextLong(30 * SECOND);
        if (random.nextBoolean()) {
            log(action, writer + " is isolated for " + seconds(nanos));
            isolate(writer, nanos);
        } else {
            log(action, writer + " is killed for " + seconds(nanos));
            writer.crash(false);
            later(nanos, writer::restart);
        }
    }

    /** Powers off a worker that owns a volume, often until the faults end. */
    private void loseOwner(Action action, Random random) {
        SimulatedNode owner = SpecGenerator.sorted(world.invariants().state(), Kind.VOLUME).stream()
                .sorted(Comparator.comparing(volume -> !volume.hasMove()))
                .map(volume -> world.nodeById(volume.getNodeId()))
                .filter(Objects::nonNull)
                .filter(machine -> !machine.hasManagerCertificate())
                .findFirst()
                .orElse(null);
        if (owner != null) {
            long nanos = 2 * UNTIL_DOWN_NANOS + random.nextLong(40 * SECOND);
            log(action, owner + " for " + seconds(nanos));
            owner.crash(true);
            later(nanos, owner::restart);
        }
    }

    private boolean writesSharedVolume(SimulatedNode machine) {
        String nodeId = machine.nodeId;
        return nodeId != null
                && world.invariants().state().tasksOfNode(nodeId).stream()
                        .anyMatch(task -> TaskPredicates.is(task, TaskState.RUNNING)
                                && !VolumePredicates.writtenShared(task).isEmpty());
    }

    /** Powers off all nodes. Most return before they are marked down, so their tasks still appear to be running. */
    private void cutPower(Random random) {
        for (SimulatedNode each : world.nodes()) {
            String nodeId = each.nodeId;
            if (nodeId == null || each.isDown()) {
                continue;
            }
            // Only a task manager reports which of its tasks it has lost.
            if (world.mix().taskManagers) {
                world.invariants()
                        .startOrder()
                        .onPowerCut(
                                world.invariants().running(nodeId),
                                world.quorum().lastTerm());
            }
            long away = random.nextLong(each.manager() == null ? 12 * SECOND : 2 * SECOND);
            each.crash(true);
            later(away, each::restart);
        }
    }

    private boolean runsJob(SimulatedNode machine) {
        String nodeId = machine.nodeId;
        return nodeId != null
                && world.invariants().state().tasksOfNode(nodeId).stream()
                        .anyMatch(task -> task.hasJobIteration() && TaskPredicates.is(task, TaskState.RUNNING));
    }

    private void isolate(SimulatedNode machine, long nanos) {
        for (SimulatedNode each : world.nodes()) {
            cut(machine, each);
            cut(each, machine);
            later(nanos, () -> {
                heal(machine, each);
                heal(each, machine);
            });
        }
    }

    private void log(Action action, String text) {
        world.trace().log("fault", "", () -> action.kind() + " " + text);
    }

    private static String seconds(long nanos) {
        return nanos / 1_000_000 + " ms";
    }

    private static long duration(Random random) {
        return switch (random.nextInt(5)) {
            case 0 -> random.nextLong(SECOND);
            case 1, 2 -> random.nextLong(6 * SECOND);
            case 3 -> random.nextLong(20 * SECOND);
            default -> random.nextLong(50 * SECOND);
        };
    }

    private void later(long nanos, Runnable what) {
        world.time().afterNanos(nanos, () -> {
            if (!world.faultsEnded()) {
                what.run();
            }
        });
    }

    private void cut(SimulatedNode from, SimulatedNode to) {
        world.network().cut(from.host, to.host);
    }

    private void heal(SimulatedNode from, SimulatedNode to) {
        world.network().heal(from.host, to.host);
    }
}
