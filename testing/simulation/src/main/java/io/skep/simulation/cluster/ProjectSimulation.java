package io.skep.simulation.cluster;

import io.skep.control.data.activity.RecordedActivities;
import io.skep.control.data.mount.ProjectGrants;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.replica.PeriodicCommands;
import io.skep.control.data.replica.PeriodicStatus;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.model.ProtoTimes;
import io.skep.simulation.cluster.HostProject.Recipe;
import io.skep.simulation.cluster.ProjectCluster.Form;
import io.skep.simulation.cluster.ProjectCluster.Host;
import io.skep.simulation.environment.Trace;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.simulation.environment.VirtualTime;
import io.skep.simulation.invariants.ProjectRules;
import io.skep.simulation.workload.SpecGenerator;
import io.skep.store.Commit;
import io.skep.store.Kind;
import io.skep.wire.ChangeStackProtection;
import io.skep.wire.Command;
import io.skep.wire.CompleteCopy;
import io.skep.wire.ProjectActivity;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The owner changes, protects, moves and fails over a Compose project, while its two nodes die, are cut off and return.
 * After each round the project must settle, and at the end nothing of its protection may be left.
 *
 * <p>It has its own state, clock and random source.
 */
public final class ProjectSimulation {
    private static final String KEY = ProtectedProjects.key(HostProject.NAME);
    private static final String PATH = "/srv/shop/uploads";
    private static final int ROUNDS = 4;
    private static final int ROUND_TURNS = 120;
    private static final int RECOVERY_TURNS = 900;

    private final Random random;
    private final ProjectRules rules;
    private final ProjectCluster cluster;
    private final boolean unattended;

    /** The node on which the owner uses Docker Compose, and what they last did there. */
    private Host home;

    private ProjectActivity intent = ProjectActivity.PROJECT_UP;

    /** Whether the other node's managers have had the time to learn that. */
    private boolean intentKnown;

    /** The owner has taken over or has stated that a node is off, and that node has not been connected since. */
    private boolean forced;

    /** The owner has asked for a move or a failover in this round. */
    private boolean relocating;

    private int changes;

    private ProjectSimulation(ViolationRecorder verdict, Trace trace, Random random) {
        Form form = SpecGenerator.pickOne(List.of(Form.values()), random);
        this.random = random;
        this.rules = new ProjectRules(verdict);
        this.cluster = new ProjectCluster(form, trace, random, this::committed);
        this.unattended = form == Form.TWO_WORKERS && random.nextBoolean();
        this.home = SpecGenerator.pickOne(cluster.hosts, random);
        home.project.recipe = new Recipe(1, List.of(PATH, "shop_db"), intent);
        cluster.log(() -> form + (unattended ? ", unattended" : "") + ", the project is on " + home.id);
    }

    public static SimulatedCluster.Result run(long seed, @Nullable Consumer<String> out) {
        ViolationRecorder verdict = new ViolationRecorder();
        Random random = ActivitySimulation.random(seed);
        ProjectSimulation simulation = new ProjectSimulation(verdict, new Trace(new VirtualTime(), out), random);
        Instant start = simulation.cluster.now();
        SteppedLeader.runQuietly(verdict, simulation::run);
        return new SimulatedCluster.Result(
                verdict.first(),
                Duration.between(start, simulation.cluster.now()).toNanos(),
                simulation.cluster.state().version(),
                random.nextLong(),
                simulation.changes + " changes by Docker Compose");
    }

    private void run() {
        recover();
        for (int round = 0; round < ROUNDS; round++) {
            if (random.nextInt(4) > 0) {
                protect(false);
                recover();
            }
            cluster.setFaulty(true);
            boolean mayRelocate = random.nextInt(4) > 0;
            for (int turn = 0; turn < ROUND_TURNS; turn++) {
                act(mayRelocate);
                turn();
            }
            recover();
        }
        unprotect();
        recover();
    }

    private void act(boolean mayRelocate) {
        Host victim = random.nextInt(3) > 0 ? home : cluster.other(home);
        int turns = 1 + random.nextInt(random.nextBoolean() ? 10 : 150);
        VolumeRecord recipe = cluster.recipe();
        // The few turns of a change of the node need their share of the faults.
        if (random.nextInt(recipe != null && recipe.hasHold() ? 12 : 50) == 0) {
            boolean off = random.nextBoolean();
            cluster.log(() -> victim.id + (off ? " is off for " : " is cut off for ") + turns);
            if (off) {
                victim.powerOff(turns);
            } else {
                victim.cutOffTurns = turns;
            }
        }
        switch (random.nextInt(mayRelocate ? 80 : 50)) {
            case 0, 1, 2 -> compose(ProjectActivity.PROJECT_UP);
            case 3 -> compose(random.nextBoolean() ? ProjectActivity.PROJECT_STOPPED : ProjectActivity.PROJECT_DOWN);
            case 4 -> {
                if (random.nextInt(3) == 0) {
                    unprotect();
                } else {
                    protect(false);
                }
            }
            case 5 -> cluster.changeLeader();
            case 6, 7, 8 -> cluster.backUp();
            case 50, 51 -> move();
            case 52 ->
                relocating |= change(update -> update.getPeriodicBuilder().setFailBack(true));
            case 53, 54, 55 -> failOver();
            case 56, 57 -> takeOver(cluster.other(victim));
            default -> {}
        }
    }

    private void compose(ProjectActivity activity) {
        Recipe before = home.project.recipe;
        if (home.offTurns > 0
                || !home.project.acceptsCompose(home.copies.isWithoutLease())
                || (activity == ProjectActivity.PROJECT_STOPPED && before.activity() == ProjectActivity.PROJECT_DOWN)) {
            return;
        }
        List<String> data = new ArrayList<>(before.data());
        boolean up = activity == ProjectActivity.PROJECT_UP;
        changes++;
        if (up && random.nextInt(3) == 0) {
            data.add(random.nextBoolean() ? "shop_" + changes : "/srv/shop/" + changes);
        } else if (up && data.size() > 1 && random.nextInt(3) == 0) {
            data.remove(random.nextInt(data.size()));
        }
        home.project.recipe = new Recipe(before.image() + (up ? random.nextInt(2) : 0), List.copyOf(data), activity);
        home.currentTurns = 0;
        intent = activity;
        intentKnown = false;
        cluster.log(() -> "compose on " + home.id + ": " + home.project);
    }

    private boolean isProtected() {
        return ProtectedMounts.isProtected(cluster.state(), KEY);
    }

    private void protect(boolean untilMoved) {
        if (!home.isConnected()) {
            return;
        }
        Command.Builder command = Command.newBuilder();
        ChangeStackProtection.Builder change =
                command.getChangeStackProtectionBuilder().setStack(KEY);
        change.getEnableBuilder()
                .setPausesOnlyUnattended(true)
                .getIntervalBuilder()
                .setSeconds(8L + random.nextInt(40));
        if (unattended && !untilMoved) {
            change.getEnableBuilder().getAcceptedLossBuilder().setSeconds(600);
        }
        change.getProjectBuilder()
                .setNodeId(home.id)
                .setUntilMoved(untilMoved)
                .getNeedsBuilder()
                .addGrants(ProjectGrants.ofData("/srv/shop"))
                .addAllData(home.project.recipe.data());
        var _ = cluster.submit(command);
    }

    private void unprotect() {
        Command.Builder command = Command.newBuilder();
        command.getChangeStackProtectionBuilder().setStack(KEY).setDisable(true);
        var _ = cluster.submit(command);
    }

    private void move() {
        if (!isProtected()) {
            protect(true);
        }
        Command.Builder command = Command.newBuilder();
        command.getMoveVolumeBuilder().setName(ProjectCluster.RECORD).setTargetId(cluster.other(home).id);
        relocating |= cluster.submit(command);
    }

    private boolean change(Consumer<UpdateVolume.Builder> edit) {
        Command.Builder command = Command.newBuilder();
        edit.accept(command.getUpdateVolumeBuilder().setName(ProjectCluster.RECORD));
        return cluster.submit(command);
    }

    /** The owner cannot tell a node that is off from one that is cut off. */
    private void failOver() {
        VolumeRecord recipe = cluster.recipe();
        if (recipe == null || home.isConnected()) {
            return;
        }
        boolean stated = random.nextBoolean();
        boolean accepted = (stated && random.nextBoolean())
                ? change(update -> update.getAdoptBuilder().setNodeId(cluster.other(home).id))
                : change(update -> update.getPeriodicBuilder()
                        .getFailOverBuilder()
                        .setAsOf(PeriodicCopies.copy(recipe).getAsOf())
                        .setSourceIsOff(stated));
        relocating |= accepted;
        forced |= accepted && stated;
    }

    /** {@code skep recover}: the survivor becomes the only manager, and adopts its copy. */
    private void takeOver(Host survivor) {
        Host lost = cluster.other(survivor);
        if (!cluster.isManager(lost)
                || !cluster.knowsOwner(survivor)
                || survivor.offTurns > 0
                || Math.max(lost.offTurns, lost.cutOffTurns) < 10) {
            return;
        }
        cluster.takeOver(survivor);
        forced = true;
        relocating = true;
        VolumeRecord recipe = cluster.recipe();
        home = recipe == null ? home : cluster.host(recipe.getNodeId());
        turn();
        turn();
        if (recipe != null && PeriodicCommands.adoptsCopy(recipe, survivor.id)) {
            var _ = change(update -> update.getAdoptBuilder().setNodeId(survivor.id));
        }
    }

    private void committed(Commit commit) {
        VolumeRecord before = commit.before().volumes().get(ProjectCluster.RECORD);
        VolumeRecord after = commit.after().volumes().get(ProjectCluster.RECORD);
        if (before == null || after == null || before.getNodeId().equals(after.getNodeId())) {
            return;
        }
        HostProject left = cluster.host(before.getNodeId()).project;
        home = cluster.host(after.getNodeId());
        boolean moved = !PeriodicCopies.set(before).getTakeover().getMoveId().isEmpty();
        cluster.log(() -> (moved ? "moved to " : "failed over to ") + home.id + ": " + home.project);
        Instant stated = moved
                ? Instant.MAX
                : ProtoTimes.instant(PeriodicCopies.copy(before).getAsOf());
        for (String source : left.recipe.data()) {
            rules.requireWrites(source, left.disk.get(source), home.project.disk.get(source), stated);
        }
        ProjectActivity arrived = home.project.describe().activity();
        rules.require(
                !(moved || intentKnown)
                        || (arrived == ProjectActivity.PROJECT_UP) == (intent == ProjectActivity.PROJECT_UP),
                ProjectRules.ACTIVITY,
                () -> "its owner left it " + intent + ", but it arrives " + arrived);
        intent = arrived;
    }

    private void turn() {
        cluster.turn();
        for (Host host : cluster.hosts) {
            if (host.writes()) {
                Recipe recipe = host.project.recipe;
                recipe.data()
                        .forEach(source -> host.project.disk.compute(
                                source, (_, last) -> new ProjectRules.Write(cluster.now(), last)));
            }
        }
        VolumeRecord recipe = cluster.recipe();
        boolean changing = recipe != null
                && (recipe.hasHold() || PeriodicCopies.set(recipe).hasTakeover());
        if (!changing && cluster.hosts.stream().allMatch(host -> host.currentTurns > 1)) {
            forced = false;
            // The leader believes a start at once, and a stop only once it has lasted.
            intentKnown |= recipe != null
                    && PeriodicCopies.hasCopy(recipe)
                    && (intent == ProjectActivity.PROJECT_UP
                            || recipe.getProject().getActivity() != ProjectActivity.PROJECT_UP);
        }
        rules.require(
                forced || !cluster.other(home).writes(),
                ProjectRules.ONCE,
                () -> "it belongs to " + home.id + ", but " + describe());
        rules.require(
                relocating
                        || unattended
                        || intent != ProjectActivity.PROJECT_UP
                        || !home.project.hasStoppedAsking()
                        || home.writes(),
                ProjectRules.AVAILABLE,
                this::describe);
    }

    private void recover() {
        cluster.log(() -> "recovery");
        cluster.setFaulty(false);
        for (int turn = 0; turn < RECOVERY_TURNS; turn++) {
            turn();
            deleteAbandonedCopies();
            if (unsettled() == null) {
                relocating = false;
                return;
            }
        }
        rules.require(false, ProjectRules.SETTLES, () -> unsettled() + "; " + describe());
    }

    private void deleteAbandonedCopies() {
        for (VolumeRecord volume : SpecGenerator.sorted(cluster.state(), Kind.VOLUME)) {
            for (CompleteCopy copy : volume.getPeriodic().getAbandonedList()) {
                var _ = change(update -> update.setName(volume.getName())
                        .getRemoveCopyBuilder()
                        .setNodeId(copy.getLocation().getNodeId()));
            }
        }
    }

    private @Nullable String unsettled() {
        VolumeRecord recipe = cluster.recipe();
        if (cluster.hosts.stream().anyMatch(host -> host.currentTurns < 2 || host.cutOffTurns > 0)) {
            return "the nodes do not come to rest";
        } else if (home.project.phase != HostProject.Phase.FREE
                || home.writes() != (intent == ProjectActivity.PROJECT_UP)) {
            return "its owner left it " + intent;
        } else if (cluster.other(home).project.recipe.activity() != ProjectActivity.PROJECT_DOWN) {
            return "the other node keeps containers";
        } else if (recipe == null || !isProtected()) {
            return cluster.state().volumes().size() > 0 ? "records outlast the protection" : null;
        }
        HostProjectCopies.Snapshot copy = cluster.other(home)
                .copies
                .stored
                .get(PeriodicCopies.copy(recipe).getLocation().getId());
        return copy != null
                        && copy.recipe().equals(home.project.recipe)
                        && !RecordedActivities.relyOn(recipe)
                        && !PeriodicCopies.set(recipe).hasTakeover()
                        && cluster.state().volumes().size()
                                == copy.recipe().data().size() + 1
                ? null
                : "it has no current copy: " + PeriodicStatus.describe(cluster.state(), recipe);
    }

    private String describe() {
        return cluster.hosts.stream()
                .map(host -> host.id + " is " + host.project)
                .toList()
                .toString();
    }
}
