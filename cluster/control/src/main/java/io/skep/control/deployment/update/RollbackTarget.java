package io.skep.control.deployment.update;

import io.skep.common.image.UpdatedImages;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Lookups;
import io.skep.control.model.RenamedVolumes;
import io.skep.control.model.StackUpdates;
import io.skep.control.service.rotation.SpecVersions;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ChangeStackUpdate.RollBack;
import io.skep.wire.ContainerSpec;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.NodeWork.Copy;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.VolumeRecord;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Finds what an operator's rollback returns to. */
final class RollbackTarget {
    private static final int CHOICES_MAX = 3;

    private final ClusterState state;
    private final StackUpdate.Builder update;
    private final RollBack request;
    private final StackHistory history;
    private final Map<String, Service> present;

    RollbackTarget(ClusterState state, StackUpdate.Builder update, RollBack request) {
        this.state = state;
        this.update = update;
        this.request = request;
        this.history = new StackHistory(state, update.getStack());
        this.present = UpdateRecords.byName(UpdateRecords.snapshot(state, update.getStack()));
    }

    /**
     * Completes the record of the rollback.
     *
     * @return false if there is nothing to change
     * @throws CommandException if the target is not kept
     */
    boolean choose() {
        StackUpdate undone = request.hasTo() ? holder(request.getTo()) : request.getSpecsOnly() ? last() : lastCopy();
        if (undone == null) {
            return false;
        } else if (undone.getPhase() == Phase.ROLLED_BACK && undone.getPreviousCount() == 0) {
            // A leader of 0.6.0 drops them when it rolls a deployment back.
            throw refusal("cannot restore copy " + KeptCopies.name(undone) + ": its specs are not kept" + seeHistory());
        }
        Map<String, Service> target = target(undone);
        Set<String> names = new TreeSet<>(target.keySet());
        if (request.getSpecsOnly()) {
            names.addAll(present.keySet());
            names.removeIf(name -> spec(target, name).equals(spec(present, name)));
            // Other stacks get the restored versions of its secrets and configs.
            update.getRequestBuilder().setPlain(true).getObjectsBuilder();
        } else {
            update.addAllUnrestoredVolumes(KeptCopies.volumes(undone, Copy.RESTORED));
            update.setLiveCopy(undone.getLiveCopy()).addAllUncopied(undone.getUncopiedList());
            BrokenVersions.before(history, undone)
                    .filter(KeptCopies::exists)
                    .ifPresent(broken -> update.addNotes("WARNING: deployment " + broken.getNumber()
                            + " never worked; to undo that too, run: " + history.undoCommand(broken, true)));
        }
        names.stream().map(target::get).filter(Objects::nonNull).forEach(this::requireNoOldName);
        if (request.getRejectsImages()) {
            RejectedServiceImages.note(update, undone, present, target);
        }
        update.setUndoes(undone.getId())
                .setReturnsTo(history.replacedBy(undone))
                .addAllPrevious(target.values())
                .addAllServices(names)
                .getRequestBuilder()
                .setTimeout(request.getTimeout());
        return !names.isEmpty();
    }

    /** Its tasks would wait for a volume that cannot follow its rename. */
    private void requireNoOldName(Service service) {
        for (NamedMount mount : NamedMount.of(service, 1)) {
            VolumeRecord renamed = RenamedVolumes.successor(state, mount.name());
            if (renamed != null) {
                throw refusal("cannot roll back " + title() + ": service " + DisplayFormat.serviceName(service)
                        + " needs volume " + mount.name() + ", which was renamed; first run \"skep volume rename "
                        + renamed.getName() + " " + mount.name() + "\"");
            }
        }
    }

    private static boolean isAbandonedRestore(StackUpdate update) {
        return update.getPhase() == Phase.ABANDONED && !update.getKeptSuffix().isEmpty();
    }

    private StackUpdate holder(long number) {
        Optional<StackUpdate> holder = request.getSpecsOnly() ? history.specsOf(number) : history.copyOf(number);
        if (holder.isPresent()) {
            return holder.get();
        }
        StackUpdate entry = history.entry(number).orElse(null);
        String problem;
        if (entry != null && number == history.current()) {
            boolean data = !request.getSpecsOnly() && KeptCopies.exists(entry);
            problem = "it is the current one"
                    + (entry.getPreviousCount() == 0
                            ? ""
                            : "; to undo it, run \"" + history.undoCommand(entry, data) + "\"");
        } else if (entry != null && !StackHistory.tookEffect(entry)) {
            problem = "it failed or was cancelled, and left no changes";
        } else if (history.specsOf(number).isPresent()) {
            problem = "only its specs are kept, because " + withoutCopy(number) + choices();
        } else if (entry == null
                && history.last(each -> each.getNumber() > number).isEmpty()) {
            throw new CommandException(Code.NOT_FOUND, title() + " has no deployment " + number + seeHistory());
        } else {
            problem = "it is not kept";
        }
        throw refusal("cannot return " + title() + " to deployment " + number + ": " + problem + seeHistory());
    }

    private String withoutCopy(long number) {
        StackUpdate next = history.specsOf(number).orElseThrow();
        return next.getCopyEnd().isEmpty()
                ? "deployment " + next.getNumber() + " kept no copy of the data"
                : "the copy from before deployment " + next.getNumber() + " " + next.getCopyEnd();
    }

    /** Returns null if the last deployment has been undone, so that a repeated request does not go further back. */
    private @Nullable StackUpdate last() {
        StackUpdate last = history.entry(history.beforeEdits(history.current())).orElse(null);
        if (present.isEmpty()) {
            throw new CommandException(Code.NOT_FOUND, title() + " not found; see skep stack ls");
        } else if (history.last(each -> StackHistory.wasApplied(each) && !StackUpdates.isEdit(each))
                .filter(each -> each.getRequest().getPlain() && !StackHistory.tookEffect(each))
                .isPresent()) {
            return null;
        } else if (last != null && StackHistory.isRollback(last)) {
            StackUpdate undone = state.stackUpdates().get(last.getUndoes());
            if (last.getRequest().getPlain()
                    && undone != null
                    && history.entry(history.beforeEdits(history.replacedBy(last)))
                            .filter(each -> each.equals(undone)
                                    || BrokenVersions.skip(history, each).equals(undone))
                            .isPresent()) {
                return null;
            }
            throw refusal(title() + " has no previous deploy to return to, because its last deployment was a rollback;"
                    + " choose one with --to" + seeHistory());
        } else if (last == null || last.getPreviousCount() == 0) {
            throw refusal(title() + " has no previous deploy: skep stack deploy has not updated it yet;"
                    + " for one service, use skep service rollback");
        }
        return BrokenVersions.skip(history, last);
    }

    /** Never falls back to an older copy, which would set aside more writes than the operator expects. */
    private StackUpdate lastCopy() {
        return history.last(each -> (each.getProtectsData() || each.getLiveCopy())
                        && (StackHistory.tookEffect(each) || KeptCopies.exists(each) || isAbandonedRestore(each)))
                .map(each ->
                        StackHistory.isRollback(each) ? state.stackUpdates().get(each.getUndoes()) : each)
                .filter(KeptCopies::exists)
                .orElseThrow(() -> refusal(title()
                        + " has no copy of its data from before its last safe update: a copy is kept for 7 days, and a"
                        + " rollback uses it up" + choices() + "; see \"skep volume restore\" for backups"));
    }

    private String choices() {
        return history.entries().reversed().stream()
                .filter(KeptCopies::exists)
                .limit(CHOICES_MAX)
                .map(each -> "; for the data from before deployment " + each.getNumber() + ", run \""
                        + history.undoCommand(each, true) + "\"")
                .collect(Collectors.joining());
    }

    /** Undoing the last deployment leaves alone the services that it did not change. */
    private Map<String, Service> target(StackUpdate undone) {
        Map<String, Service> target = UpdateRecords.byName(undone.getPreviousList());
        target.replaceAll((name, service) -> service.toBuilder()
                .setSpec(restorable(service.getSpec(), spec(present, name)))
                .build());
        if (request.getSpecsOnly() && !request.hasTo()) {
            Set<String> changed = history.entries().stream()
                    .filter(each -> each.getNumber() > history.replacedBy(undone)
                            && StackHistory.tookEffect(each)
                            && !StackUpdates.isEdit(each))
                    .flatMap(each -> each.getServicesList().stream())
                    .collect(Collectors.toSet());
            target.keySet().retainAll(changed);
            present.forEach((name, service) -> {
                if (!changed.contains(name)) {
                    target.put(name, service);
                }
            });
        }
        return target;
    }

    private ServiceSpec restorable(ServiceSpec kept, ServiceSpec current) {
        SpecVersions.of(state, kept)
                .filter(version ->
                        !version.isCurrent() && version.current(state).isRotated())
                .map(version -> "The " + version + " was rotated after the deploy, and keeps that value")
                .filter(note -> !update.getNotesList().contains(note))
                .forEach(update::addNotes);
        ServiceSpec.Builder spec = SpecVersions.withRotations(state, RenamedVolumes.follow(state, kept)).toBuilder();
        replaceRemovedObjects(spec, current);
        String auth = request.getRegistryAuthsOrDefault(
                UpdatedImages.repository(spec.getTask().getContainer().getImage()), "");
        if (!auth.isEmpty() && !spec.build().equals(current)) {
            spec.getTaskBuilder().getContainerBuilder().getPullOptionsBuilder().setRegistryAuth(auth);
        }
        return spec.build();
    }

    /**
     * A stack that was removed and deployed again has new networks, secrets and configs. Managers do not validate the
     * name in a reference, so it is trusted only for the stack's own objects.
     */
    private void replaceRemovedObjects(ServiceSpec.Builder spec, ServiceSpec current) {
        if (current.hasTask()
                && Lookups.networksOf(spec.build()).stream()
                        .anyMatch(network -> state.networks().get(network.getTarget()) == null)) {
            spec.clearNetworks().getTaskBuilder().clearNetworks().addAllNetworks(Lookups.networksOf(current));
        }
        ContainerSpec.Builder container = spec.getTaskBuilder().getContainerBuilder();
        for (var reference : container.getSecretsBuilderList()) {
            var secret = state.secrets().byName(reference.getSecretName());
            if (state.secrets().get(reference.getSecretId()) == null
                    && secret != null
                    && StackUpdates.stackOf(secret.getSpec().getAnnotations()).equals(update.getStack())) {
                reference.setSecretId(secret.getId());
            }
        }
        for (var reference : container.getConfigsBuilderList()) {
            var config = state.configs().byName(reference.getConfigName());
            if (state.configs().get(reference.getConfigId()) == null
                    && config != null
                    && StackUpdates.stackOf(config.getSpec().getAnnotations()).equals(update.getStack())) {
                reference.setConfigId(config.getId());
            }
        }
    }

    private static ServiceSpec spec(Map<String, Service> services, String name) {
        return services.getOrDefault(name, Service.getDefaultInstance()).getSpec();
    }

    private String title() {
        return StackUpdates.title(update.getStack());
    }

    private String seeHistory() {
        return "; see \"" + history.command() + "\"";
    }

    private static CommandException refusal(String message) {
        return new CommandException(Code.FAILED_PRECONDITION, message);
    }
}
