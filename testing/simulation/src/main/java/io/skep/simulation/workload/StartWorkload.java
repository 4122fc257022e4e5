package io.skep.simulation.workload;

import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.Annotations;
import io.skep.wire.Command;
import io.skep.wire.RunJob;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/** Gives services dependencies and jobs schedules, in the runs that have {@link Action.Kind#POWER_CUT}. */
public final class StartWorkload {
    public static final String DEPENDS_ON = "io.skep.depends-on";
    public static final String SCHEDULE = "io.skep.schedule";

    /** A schedule that does not fire for the rest of a run. */
    public static final String DORMANT = "0 0 29 2 *";

    private static final List<Integer> PERIOD_SECONDS = List.of(5, 10, 15, 20);
    private static final List<Action.Kind> ACTIONS =
            List.of(Action.Kind.RUN_JOB, Action.Kind.WRONG_CLOCK, Action.Kind.WRONG_CLOCK, Action.Kind.POWER_CUT);
    private static final int ONE_IN = 4;
    private static final int AT = 3;

    private StartWorkload() {}

    /** Adds the actions to a quarter of the plans, from a separate random source. */
    static void addActions(List<Action> actions, long seed, long length) {
        if (Math.floorMod(seed, ONE_IN) != AT) {
            return;
        }
        Random random = new Random(seed * 0x9E3779B97F4A7C15L + "start".hashCode());
        actions.add(new Action(Plan.BEGIN_NANOS + length / 20, Action.Kind.CREATE_JOB, random.nextLong()));
        long late = Plan.BEGIN_NANOS + random.nextLong(length / 2, length);
        actions.add(new Action(late, Action.Kind.POWER_CUT, random.nextLong()));
        for (int left = random.nextInt(6); left > 0; left--) {
            Action.Kind kind = SpecGenerator.pickOne(ACTIONS, random);
            actions.add(new Action(Plan.BEGIN_NANOS + random.nextLong(length), kind, random.nextLong()));
        }
    }

    /** Sets or changes the labels of a service that a command creates or updates. */
    public static void vary(Command.Builder command, ClusterState state, Random random) {
        if (command.hasCreateService() && random.nextInt(4) > 0) {
            label(command.getCreateServiceBuilder().getSpecBuilder(), state, random);
        } else if (command.getUpdateService().hasSpec() && random.nextInt(6) == 0) {
            label(command.getUpdateServiceBuilder().getSpecBuilder(), state, random);
        }
    }

    private static void label(ServiceSpec.Builder spec, ClusterState state, Random random) {
        Annotations.Builder annotations = spec.getAnnotationsBuilder();
        List.copyOf(annotations.getLabelsMap().keySet()).stream()
                .filter(label -> label.startsWith(SCHEDULE) || label.equals(DEPENDS_ON))
                .forEach(annotations::removeLabels);
        boolean job = spec.hasReplicatedJob() || spec.hasGlobalJob();
        if (job && random.nextInt(4) > 0) {
            annotations
                    .putLabels(SCHEDULE, "*/" + SpecGenerator.pickOne(PERIOD_SECONDS, random) + " * * * * *")
                    .putLabels(
                            SCHEDULE + ".overlap", SpecGenerator.pickOne(List.of("skip", "queue", "replace"), random))
                    .putLabels(SCHEDULE + ".timeout", SpecGenerator.pickOne(List.of("0", "4s", "30s"), random))
                    .putLabels(SCHEDULE + ".history", Integer.toString(1 + random.nextInt(3)));
        }
        List<String> entries = new ArrayList<>();
        for (int left = job ? random.nextInt(3) / 2 : 1 + random.nextInt(4) / 3; left > 0; left--) {
            Service other = SpecGenerator.pick(SpecGenerator.sorted(state, Kind.SERVICE), random);
            if (random.nextInt(8) == 0) {
                // It may be created later.
                entries.add("s" + random.nextInt(10));
            } else if (other != null) {
                boolean completes = other.hasJobStatus() ? random.nextInt(4) > 0 : random.nextInt(10) == 0;
                entries.add(other.getSpec().getAnnotations().getName()
                        + (completes ? ":service_completed_successfully" : ":service_healthy")
                        + (random.nextInt(8) == 0 ? "?" : ""));
            }
        }
        if (!entries.isEmpty()) {
            annotations.putLabels(DEPENDS_ON, String.join(",", entries));
        }
    }

    /** Returns a command that runs some job now, or null if there is none. */
    public static Command.@Nullable Builder runJob(ClusterState state, Random random) {
        Service job = SpecGenerator.pick(
                SpecGenerator.sorted(state, Kind.SERVICE).stream()
                        .filter(Service::hasJobStatus)
                        .toList(),
                random);
        return job == null
                ? null
                : Command.newBuilder()
                        .setRunJob(RunJob.newBuilder().setServiceId(job.getId()).setReplace(random.nextBoolean()));
    }
}
