package io.skep.control.command;

import io.skep.control.data.bind.ProjectBinds;
import io.skep.control.data.mount.ImageVolumeTargets;
import io.skep.control.data.mount.VolumeLabels;
import io.skep.control.data.protect.ProtectionCommands;
import io.skep.control.data.volume.BackupLabels;
import io.skep.control.deployment.update.RejectedServiceImages;
import io.skep.control.deployment.update.UpdateMode;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.ComposeBehaviour;
import io.skep.control.model.ConvertedBinds;
import io.skep.control.model.ExpectedPorts;
import io.skep.control.model.HostOptionResolver;
import io.skep.control.model.IdSource;
import io.skep.control.model.Lookups;
import io.skep.control.model.NearGroups;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.RenamedVolumes;
import io.skep.control.model.TaskLimit;
import io.skep.control.network.alias.ServiceAliases;
import io.skep.control.network.allocator.FixedAddresses;
import io.skep.control.network.exposure.Successions;
import io.skep.control.network.proxy.FormerServices;
import io.skep.control.network.proxy.ProbeLabel;
import io.skep.control.network.proxy.ProxyResolver;
import io.skep.control.service.dependency.DependencyGraph;
import io.skep.control.service.job.JobRuns;
import io.skep.control.service.orchestrator.MoveLabels;
import io.skep.control.service.rotation.VersionRules;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.CommandResult;
import io.skep.wire.ConfigReference;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.EndpointSpec;
import io.skep.wire.JobStatus;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.PortConfig;
import io.skep.wire.Registry;
import io.skep.wire.RemoveServiceRequest;
import io.skep.wire.ReplicatedJob;
import io.skep.wire.ReplicatedService;
import io.skep.wire.SecretReference;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.UpdateServiceRequest;
import io.skep.wire.UpdateStatus;
import io.skep.wire.Version;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Handles the commands that create, update, roll back and remove services. */
final class ServiceCommands {
    private final IdSource ids;

    ServiceCommands(IdSource ids) {
        this.ids = ids;
    }

    CommandResult create(Transaction transaction, Instant now, CreateServiceRequest request) {
        if (!request.hasSpec()) {
            throw Lookups.invalidArgument();
        }
        ClusterState state = transaction.state();
        ServiceSpec spec = checked(state, "", request.getSpec());
        checkReferences(state, spec);
        String name = spec.getAnnotations().getName();
        if (state.services().byName(name) != null) {
            throw new CommandException(
                    Code.ALREADY_EXISTS, "name conflicts with an existing object: service " + name + " already exists");
        }
        TaskLimit.check(state, null, spec);
        Service.Builder service =
                Service.newBuilder().setId(ids.nextId()).setSpec(spec).setSpecVersion(Version.getDefaultInstance());
        if (isJob(spec)) {
            service.setJobStatus(JobStatus.newBuilder()
                    .setJobIteration(Version.getDefaultInstance())
                    .setLastExecution(ProtoTimes.timestamp(now)));
        }
        ComposeProjectRule.check(state, service.build());
        ProtectionCommands.followLabel(transaction, ServiceSpec.getDefaultInstance(), spec);
        Service created = transaction.put(Kind.SERVICE, withLabelsApplied(state, null, service.build()));
        Successions.record(transaction, null, created);
        return CommandResults.of(created);
    }

    CommandResult update(Transaction transaction, Instant now, UpdateServiceRequest request) {
        ClusterState state = transaction.state();
        if (!request.hasServiceVersion()) {
            throw Lookups.invalidArgument();
        }
        Service service = Lookups.require(state, Kind.SERVICE, request.getServiceId());
        Service updated;
        if (request.getRollback() == UpdateServiceRequest.Rollback.PREVIOUS) {
            updated = rolledBack(state, service, now);
            NetworkModeValidation.check(state, updated.getSpec());
            FixedAddresses.check(state, updated.getSpec());
            if (!service.getDown()) {
                checkPorts(state, service.getId(), updated.getSpec());
            }
            checkReferences(state, updated.getSpec());
            String missing = Lookups.missingReference(state, updated.getSpec());
            if (missing != null) {
                throw new CommandException(
                        Code.FAILED_PRECONDITION,
                        "service " + service.getId() + " cannot be rolled back: " + missing
                                + " of its previous spec no longer exists; update the service instead");
            }
        } else {
            updated = updated(state, service, now, request);
            ProtectionCommands.followLabel(transaction, service.getSpec(), updated.getSpec());
        }
        TaskLimit.check(state, service.getSpec(), updated.getSpec());
        updated = ImageVolumeTargets.remembered(state, service, withLabelsApplied(state, service, updated));
        Lookups.requireVersion(Kind.SERVICE, service, true, request.getServiceVersion());
        Successions.record(transaction, service, updated);
        return CommandResults.of(transaction.put(Kind.SERVICE, updated));
    }

    private static Service updated(ClusterState state, Service service, Instant now, UpdateServiceRequest request) {
        if (!request.hasSpec()) {
            throw Lookups.invalidArgument();
        }
        ServiceSpec spec = ListOrder.keep(
                checked(state, service.getId(), RejectedServiceImages.without(service, request.getSpec())),
                service.getSpec());
        if (!spec.getAnnotations()
                .getName()
                .equals(service.getSpec().getAnnotations().getName())) {
            throw new CommandException(Code.UNIMPLEMENTED, "renaming services is not supported");
        }
        if (spec.getModeCase() != service.getSpec().getModeCase()) {
            throw new CommandException(Code.UNIMPLEMENTED, "service mode change is not allowed");
        }
        checkReferences(state, spec);
        Service.Builder updated = service.toBuilder()
                .setPreviousSpec(service.getSpec())
                .setPreviousSpecVersion(service.getSpecVersion())
                .setSpec(spec)
                .setSpecVersion(request.getServiceVersion())
                .clearRejectedImages()
                .addAllRejectedImages(RejectedServiceImages.after(service, spec))
                .setRepeats(service.getRepeats() || ComposeBehaviour.becomesWorker(state, service, spec))
                .clearUpdateStatus();
        if (isJob(spec)) {
            updated.setJobStatus(nextIteration(service, now));
        }
        return updated.build();
    }

    private static Service withLabelsApplied(ClusterState state, @Nullable Service before, Service after) {
        ProxyResolver.checkConflicts(state, after);
        return JobRuns.withSchedule(before, DependencyGraph.withDependencies(state, before, after));
    }

    private static JobStatus nextIteration(Service job, Instant now) {
        long iteration = job.getJobStatus().getJobIteration().getIndex() + 1;
        return JobStatus.newBuilder()
                .setJobIteration(Version.newBuilder().setIndex(iteration))
                .setLastExecution(ProtoTimes.timestamp(now))
                .build();
    }

    private static Service rolledBack(ClusterState state, Service service, Instant now) {
        if (!service.hasPreviousSpec()) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION, "service " + service.getId() + " does not have a previous spec");
        }
        Service.Builder swapped = RenamedVolumes.returnToPrevious(state, service.toBuilder())
                .setPreviousSpec(service.getSpec())
                .setPreviousSpecVersion(service.getSpecVersion());
        // Jobs have no rolling update: a rollback starts a new iteration with the previous spec.
        if (isJob(service.getPreviousSpec())) {
            return swapped.setJobStatus(nextIteration(service, now))
                    .clearUpdateStatus()
                    .build();
        }
        return swapped.setUpdateStatus(UpdateStatus.newBuilder()
                        .setState(UpdateStatus.UpdateState.ROLLBACK_STARTED)
                        .setStartedAt(ProtoTimes.timestamp(now))
                        .setMessage("manually requested rollback"))
                .build();
    }

    /** Validates and resolves a spec that only a one-off task of the service gets. */
    static ServiceSpec checkedVariant(ClusterState state, Service service, ServiceSpec given) {
        ServiceSpec spec = checked(state, service.getId(), given);
        checkReferences(state, spec);
        return spec;
    }

    /** Removes the service. {@code RemovedServiceCleaner} then marks its tasks for removal. */
    CommandResult remove(Transaction transaction, RemoveServiceRequest request) {
        Service service = Lookups.require(transaction.state(), Kind.SERVICE, request.getServiceId());
        transaction.remove(Kind.SERVICE, service.getId());
        FormerServices.removed(transaction, service.getSpec());
        return CommandResults.ofId(service.getId());
    }

    private static ServiceSpec checked(ClusterState state, String serviceId, ServiceSpec given) {
        Service current = state.services().get(serviceId);
        ServiceSpec spec = ProjectBinds.keep(state, ConvertedBinds.follow(state, withDefaults(given)), current);
        ServiceValidation.check(spec);
        VolumeLabels.check(spec);
        BackupLabels.check(spec);
        ShippedFileLabels.check(spec);
        ServiceAliases.check(spec);
        LabelSpelling.check(spec, current);
        MoveLabels.check(spec);
        ComposeBehaviour.check(spec);
        NearGroups.check(spec);
        UpdateMode.check(spec);
        ExpectedPorts.check(spec);
        VersionRules.requireCurrent(
                state, spec, current == null ? ServiceSpec.getDefaultInstance() : current.getSpec());
        ServiceSpec resolved = withNetworkIds(state, HostOptionResolver.resolved(spec, current));
        NetworkModeValidation.check(state, resolved);
        FixedAddresses.check(state, resolved);
        ProbeLabel.check(state, resolved);
        if (current == null || !current.getDown()) {
            checkPorts(state, serviceId, resolved);
        }
        if (Lookups.hasIngressPorts(resolved.getEndpoint()) && Lookups.ingress(state) == null) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION, "service needs ingress network, but no ingress network is present");
        }
        return ProxyResolver.resolved(state, resolved, current);
    }

    private static boolean isJob(ServiceSpec spec) {
        return spec.hasReplicatedJob() || spec.hasGlobalJob();
    }

    private static ServiceSpec withDefaults(ServiceSpec given) {
        return switch (given.getModeCase()) {
            case MODE_NOT_SET ->
                given.toBuilder()
                        .setReplicated(ReplicatedService.newBuilder().setReplicas(1))
                        .build();
            case REPLICATED_JOB -> {
                ReplicatedJob.Builder job = given.getReplicatedJob().toBuilder();
                if (job.getMaxConcurrent() == 0) {
                    job.setMaxConcurrent(1);
                }
                yield given.toBuilder().setReplicatedJob(job).build();
            }
            case REPLICATED, GLOBAL, GLOBAL_JOB -> given;
        };
    }

    private static ServiceSpec withNetworkIds(ClusterState state, ServiceSpec spec) {
        ServiceSpec.Builder resolved = spec.toBuilder();
        resolved.clearNetworks().addAllNetworks(withIds(state, spec.getNetworksList()));
        if (spec.getTask().getNetworksCount() > 0) {
            resolved.getTaskBuilder()
                    .clearNetworks()
                    .addAllNetworks(withIds(state, spec.getTask().getNetworksList()));
        }
        return resolved.build();
    }

    private static List<NetworkAttachmentConfig> withIds(ClusterState state, List<NetworkAttachmentConfig> configs) {
        List<NetworkAttachmentConfig> resolved = new ArrayList<>();
        for (NetworkAttachmentConfig config : configs) {
            Network network = Lookups.network(state, config.getTarget());
            if (network == null) {
                throw new CommandException(Code.NOT_FOUND, "network " + config.getTarget() + " not found");
            }
            if (network.getSpec().getIngress()) {
                throw new CommandException(
                        Code.INVALID_ARGUMENT,
                        "Service cannot be explicitly attached to the ingress network \""
                                + network.getSpec().getAnnotations().getName() + "\"");
            }
            resolved.add(config.toBuilder().setTarget(network.getId()).build());
        }
        return resolved;
    }

    /** Rejects a service whose ports or routes were taken while it was down. */
    static void checkClaims(ClusterState state, Service service) {
        checkPorts(state, service.getId(), service.getSpec());
        ProxyResolver.checkConflicts(state, service);
    }

    private static void checkPorts(ClusterState state, String serviceId, ServiceSpec spec) {
        checkEndpointPorts(state, serviceId, spec.getEndpoint());
        BoundPortRules.check(state, serviceId, spec);
    }

    private static void checkEndpointPorts(ClusterState state, String serviceId, EndpointSpec wanted) {
        List<PortConfig> fixed = wanted.getPortsList().stream()
                .filter(port -> port.getPublishedPort() != 0)
                .toList();
        if (fixed.isEmpty()) {
            return;
        }
        Registry registry = Lookups.requireCluster(state).getRegistry();
        if (registry.getEnabled()
                && fixed.stream()
                        .anyMatch(port -> port.getProtocol() == PortConfig.Protocol.TCP
                                && port.getPublishedPort() == registry.getPort())) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    "port '" + registry.getPort()
                            + "' is already in use by the cluster registry; publish another port, or move the registry"
                            + " with \"skep registry up --port PORT\"");
        }
        for (Service other : state.services().values()) {
            if (other.getId().equals(serviceId) || other.getDown()) {
                continue;
            }
            List<PortConfig> taken = other.hasEndpoint()
                    ? other.getEndpoint().getPortsList()
                    : other.getSpec().getEndpoint().getPortsList();
            for (PortConfig theirs : taken) {
                for (PortConfig ours : fixed) {
                    requireNoClash(ours, theirs, other);
                }
            }
        }
    }

    private static void requireNoClash(PortConfig ours, PortConfig theirs, Service other) {
        boolean same =
                ours.getPublishedPort() == theirs.getPublishedPort() && ours.getProtocol() == theirs.getProtocol();
        boolean oursHost = ours.getPublishMode() == PortConfig.PublishMode.HOST;
        boolean theirsHost = theirs.getPublishMode() == PortConfig.PublishMode.HOST;
        if (same && !(oursHost && theirsHost)) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    "port '" + ours.getPublishedPort() + "' is already in use by service '"
                            + other.getSpec().getAnnotations().getName() + "' (" + other.getId() + ") as "
                            + (theirsHost ? "a host-published port" : "an ingress port")
                            + BoundPortRules.adviceIfStopped(other));
        }
    }

    private static void checkReferences(ClusterState state, ServiceSpec spec) {
        List<String> missingSecrets = new ArrayList<>();
        for (SecretReference reference : spec.getTask().getContainer().getSecretsList()) {
            if (state.secrets().get(reference.getSecretId()) == null) {
                missingSecrets.add(reference.getSecretName());
            }
        }
        requireNoneMissing("secret", missingSecrets);
        List<String> missingConfigs = new ArrayList<>();
        for (ConfigReference reference : spec.getTask().getContainer().getConfigsList()) {
            if (state.configs().get(reference.getConfigId()) == null) {
                missingConfigs.add(reference.getConfigName());
            }
        }
        requireNoneMissing("config", missingConfigs);
    }

    private static void requireNoneMissing(String kind, List<String> missing) {
        if (!missing.isEmpty()) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    kind + (missing.size() == 1 ? "" : "s") + " not found: " + String.join(", ", missing));
        }
    }
}
