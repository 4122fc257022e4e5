package io.skep.control.service.rotation;

import io.skep.common.label.SkepLabel;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.InvalidLabel;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Annotations;
import io.skep.wire.ServiceSpec;
import java.util.List;

/** The rules that secret and config versions add to Docker's commands for services, secrets and configs. */
public final class VersionRules {

    private VersionRules() {}

    /**
     * Checks the label of a secret or config.
     *
     * @throws CommandException if its value is invalid
     */
    public static void checkLabel(Annotations annotations) {
        String value = annotations.getLabelsOrDefault(SkepLabel.ROTATE.key(), "false");
        if (!rotatesOnUpdate(annotations) && !value.equalsIgnoreCase("false")) {
            throw InvalidLabel.of(SkepLabel.ROTATE.key(), value, "expected true or false");
        }
    }

    /** Returns whether a secret or config has opted in to updates of its data. */
    public static boolean rotatesOnUpdate(Annotations annotations) {
        return annotations.getLabelsOrDefault(SkepLabel.ROTATE.key(), "").equalsIgnoreCase("true");
    }

    /**
     * Rejects a spec that adds a reference to an old version. That happens if the client resolved the name just before
     * a rotation.
     *
     * @param before the spec before the update; the default instance for a new service
     */
    public static void requireCurrent(ClusterState state, ServiceSpec spec, ServiceSpec before) {
        for (DataKind kind : DataKind.values()) {
            kind.references(spec.getTask()).forEach(id -> {
                DataVersion version = kind.get(state, id);
                if (version != null && !version.isCurrent() && !version.isUsedBy(before.getTask())) {
                    throw new CommandException(
                            Code.FAILED_PRECONDITION,
                            version + " was rotated, and " + id
                                    + " is an old version of it; repeat the command to use the current version");
                }
            });
        }
    }

    /** Returns the hint for an update whose data differs from a rotated object's; empty if it was never rotated. */
    public static String updateHint(DataVersion version) {
        return version.info().getNumber() == 0
                ? ""
                : ": " + version
                        + " was rotated, and its current version has other content; deploy the current content, or replace it with \"skep "
                        + version.kind() + " rotate\"";
    }

    /** Gives all versions the labels of one, because the labels decide who has access. */
    public static void shareLabels(Transaction transaction, DataVersion updated) {
        for (DataVersion other : updated.versions(transaction.state())) {
            if (!other.annotations().equals(updated.annotations())) {
                new DataVersion(
                                other.kind(),
                                other.id(),
                                other.meta(),
                                updated.annotations(),
                                other.data(),
                                other.templating(),
                                other.info())
                        .put(transaction);
            }
        }
    }

    /**
     * Removes an old version, or the current one with all others.
     *
     * @throws CommandException if a service uses one of them
     */
    public static void remove(Transaction transaction, DataVersion version) {
        ClusterState state = transaction.state();
        List<String> users = version.services(state).stream()
                .filter(service -> version.isCurrent()
                        || version.isUsedBy(service.getSpec().getTask()))
                .map(DisplayFormat::serviceName)
                .toList();
        if (!users.isEmpty()) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    version.kind() + " '" + version.name() + "' is in use by the following service"
                            + (users.size() == 1 ? "" : "s") + ": " + String.join(", ", users));
        }
        if (!version.isCurrent() && version.current(state).isRolling()) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    version + " is being rotated, and a rollback may need this version; wait for the rotation");
        }
        for (DataVersion each : version.isCurrent() ? version.versions(state) : List.of(version)) {
            transaction.remove(version.kind().table(), each.id());
        }
    }
}
