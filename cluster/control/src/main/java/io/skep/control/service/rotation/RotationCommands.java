package io.skep.control.service.rotation;

import com.google.protobuf.ByteString;
import io.skep.common.StackRecords;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.IdSource;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.CommandResult;
import io.skep.wire.Driver;
import io.skep.wire.Meta;
import io.skep.wire.RotateData;
import io.skep.wire.Rotation;
import io.skep.wire.Service;
import io.skep.wire.UpdateStatus.UpdateState;
import io.skep.wire.VersionInfo;
import java.security.MessageDigest;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Handles the command that makes a version of a secret or config current and starts its rollout. */
public final class RotationCommands {
    private static final Duration TIMEOUT_DEFAULT = Duration.ofMinutes(10);

    private final IdSource ids;

    public RotationCommands(IdSource ids) {
        this.ids = ids;
    }

    public static DataKind kind(RotateData request) {
        return request.hasConfigId() ? DataKind.CONFIG : DataKind.SECRET;
    }

    public static String id(RotateData request) {
        return request.hasConfigId() ? request.getConfigId() : request.getSecretId();
    }

    /** Returns the current version of the object that a request names, or null. */
    public static @Nullable DataVersion current(ClusterState state, RotateData request) {
        DataVersion named = kind(request).get(state, id(request));
        return named == null ? null : named.current(state);
    }

    public CommandResult rotate(Transaction transaction, Instant now, RotateData given) {
        ClusterState state = transaction.state();
        DataVersion current = current(state, given);
        if (current == null) {
            throw new CommandException(Code.NOT_FOUND, kind(given) + " " + id(given) + " not found");
        }
        if (current.kind() == DataKind.CONFIG && StackRecords.isRecord(current.name())) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT, current + " is a stack's rollback record, whose content cannot change");
        }
        RotateData request = withContent(state, current, given);
        current.kind().requireSize(request.getData());
        Duration timeout = request.hasTimeout() ? ProtoTimes.duration(request.getTimeout()) : TIMEOUT_DEFAULT;
        if (!timeout.isPositive()) {
            throw new CommandException(Code.INVALID_ARGUMENT, "invalid timeout: expected a positive duration");
        }
        Driver templating = templating(current, request);
        DataVersion known = current.versions(state).stream()
                .filter(version -> hasContent(version, request, templating))
                .findFirst()
                .orElse(null);
        if (request.getDryRun()) {
            return CommandResults.ofId(known == null ? "" : known.id());
        }
        boolean unchanged = known != null && known.isCurrent();
        if (current.isRolling()) {
            if (unchanged) {
                return CommandResults.ofId(current.id());
            }
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    current
                            + " is being rotated; wait for that, or undo it with \"skep service rollback\" on one of its services");
        }
        DataVersion next = known != null
                ? known
                : new DataVersion(
                        current.kind(),
                        ids.nextId(),
                        Meta.getDefaultInstance(),
                        current.annotations(),
                        request.getData(),
                        templating,
                        VersionInfo.newBuilder()
                                .setNumber(current.lastNumber() + 1)
                                .build());
        if (!request.getRestore()) {
            next = next.with(next.info().toBuilder().setDeployedDigest(deployedDigest(current, request)));
        }
        Rotation.Builder rotation = Rotation.newBuilder();
        if (request.getUpdateServices()) {
            updateServices(transaction, current.services(state), next, rotation);
        }
        if (rotation.getServicesCount() > 0) {
            rotation.setState(Rotation.State.ROLLING)
                    .setNumber(next.number())
                    .setPreviousId(current.id())
                    .setStartedAt(ProtoTimes.timestamp(now))
                    .setTimeout(ProtoTimes.toProto(timeout));
        }
        if (!unchanged || rotation.getServicesCount() > 0) {
            next.supersede(transaction, current, rotation.build());
        } else if (!next.info().equals(current.info())) {
            next.put(transaction);
        }
        return CommandResults.ofId(next.id());
    }

    /** Fills in the content of a request that refers to an existing version. */
    private static RotateData withContent(ClusterState state, DataVersion current, RotateData request) {
        if (request.getRestore()) {
            DataVersion named = Objects.requireNonNull(kind(request).get(state, id(request)));
            return request.toBuilder()
                    .setData(named.data())
                    .setTemplating(named.templating())
                    .build();
        }
        boolean keepsRotated = request.getFromStack()
                && isDeployed(current, request)
                && templating(current, request).equals(current.templating());
        return keepsRotated
                ? request.toBuilder().setRestore(true).setData(current.data()).build()
                : request;
    }

    private static boolean isDeployed(DataVersion current, RotateData request) {
        return MessageDigest.isEqual(
                current.deployedDigest().toByteArray(),
                DataVersion.digest(request.getData()).toByteArray());
    }

    /** Returns the deployed digest to store in the next version; empty if that version has the deployed content. */
    private static ByteString deployedDigest(DataVersion current, RotateData request) {
        return request.getFromStack() || isDeployed(current, request) ? ByteString.EMPTY : current.deployedDigest();
    }

    private static Driver templating(DataVersion current, RotateData request) {
        Driver driver = request.hasTemplating() ? request.getTemplating() : current.templating();
        return driver.getName().isEmpty() ? Driver.getDefaultInstance() : driver;
    }

    private static boolean hasContent(DataVersion version, RotateData request, Driver templating) {
        return version.templating().equals(templating)
                && MessageDigest.isEqual(
                        version.data().toByteArray(), request.getData().toByteArray());
    }

    private static void updateServices(
            Transaction transaction, List<Service> services, DataVersion next, Rotation.Builder rotation) {
        for (Service service : services) {
            DataVersion previous =
                    next.otherVersionIn(transaction.state(), service.getSpec().getTask());
            if (previous != null) {
                requireIdle(transaction, service, next);
                ServiceRotation.update(transaction, service, next);
                rotation.addServicesBuilder().setServiceId(service.getId()).setPreviousId(previous.id());
            }
        }
    }

    /** A rotation would replace the previous spec of an unfinished update, and be blamed for its failure. */
    private static void requireIdle(Transaction transaction, Service service, DataVersion next) {
        UpdateState state = service.getUpdateStatus().getState();
        String name = DisplayFormat.serviceName(service);
        String obstacle;
        if (state == UpdateState.PAUSED) {
            obstacle = "the update of service " + name + " is paused; fix the service, or run";
        } else if (state == UpdateState.UPDATING || !ServiceRotation.hasFreeVersion(transaction, service)) {
            obstacle = "service " + name + " is being updated; wait for that, or run";
        } else {
            return;
        }
        throw new CommandException(
                Code.FAILED_PRECONDITION,
                next + " cannot be rotated now: " + obstacle + " \"skep service rollback " + name + "\"");
    }
}
