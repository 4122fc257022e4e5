package io.skep.dashboard.report;

import io.skep.apitypes.app.AppRollback;
import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.apitypes.backup.BackupSnapshots;
import io.skep.apitypes.backup.ForgottenApp;
import io.skep.apitypes.balance.RebalanceForecast;
import io.skep.apitypes.volume.ProtectionDetails;
import io.skep.apitypes.volume.StackTakeover;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.compose.deploy.StackChange;
import io.skep.dashboard.report.DataLoss.Kind;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** What a command would do. Two plans are equal if the same would happen, so none has an ID or the present time. */
public sealed interface CommandPlan extends CommandEvent {
    default List<DataLoss> losses() {
        return List.of();
    }

    /**
     * Returns what a user agrees to by confirming it. That is all of it, except for measurements that keep changing.
     */
    default Object terms() {
        return this;
    }

    /**
     * The plan of a command without a dry run, which is to do as it is told.
     *
     * @param command its words, such as {@code volume move}
     */
    record Request(String command, List<String> operands, Map<String, String> options, List<DataLoss> losses)
            implements CommandPlan {}

    /**
     * Starts, stops or restarts services.
     *
     * @param verb {@code start}, {@code stop} or {@code restart}
     */
    record Lifecycle(String verb, List<String> services) implements CommandPlan {}

    record SpecChange(String service, boolean rollback, List<StackChange.Field> fields, List<DataLoss> losses)
            implements CommandPlan {}

    /**
     * What an update does with the image of one service.
     *
     * @param to empty for the newest allowed image
     * @param reason why the service stays as it is
     */
    record ImageUpdate(String service, Outcome outcome, String from, String to, String reason) implements CommandPlan {
        public enum Outcome {
            INSTALL,
            CURRENT,
            SKIPPED
        }
    }

    /**
     * Removes a stack.
     *
     * @param objects in the order of their removal
     */
    record Removal(List<StackChange> objects) implements CommandPlan {}

    /**
     * Removes the volumes of a stack.
     *
     * @param kept why each of its other volumes stays
     * @param setAside whether their data stays for a while as old data
     */
    record VolumeRemoval(List<Volume> volumes, Map<String, String> kept, boolean setAside) implements CommandPlan {
        public record Volume(
                String name,
                List<VolumeDetails.Copy> copies,
                @Nullable Instant lastBackup) {}

        @Override
        public List<DataLoss> losses() {
            List<String> names = volumes.stream().map(Volume::name).toList();
            return names.isEmpty() ? List.of() : List.of(DataLoss.of(setAside ? Kind.RELEASED : Kind.DELETED, names));
        }
    }

    /**
     * Undoes or ends a deployment.
     *
     * @param target the deployment that it returns to, or that it ends
     * @param dataFrom the deployment whose copy of the data it restores
     * @param restored the volumes that return to that copy
     */
    record Rollback(
            String stack,
            Action action,
            Version target,
            @Nullable Version dataFrom,
            List<String> changes,
            List<String> restored,
            List<String> unrestored,
            List<String> notes)
            implements CommandPlan {
        public enum Action {
            RETURN,
            /** The stack has those specs already. */
            NOTHING,
            CANCEL,
            /** The deployment in progress is already rolling back. */
            AWAIT,
            ABANDON
        }

        /**
         * A deployment in the history.
         *
         * @param number 0 for the stack before its first recorded deployment
         * @param startedAt null if the history no longer has it
         */
        public record Version(
                long number, String origin, @Nullable Instant startedAt) {}

        @Override
        public List<DataLoss> losses() {
            Instant since = Objects.requireNonNullElse(dataFrom, target).startedAt();
            return restored.isEmpty()
                    ? List.of()
                    : List.of(new DataLoss(Kind.WRITES_SINCE_DEPLOYMENT, restored, "", since));
        }
    }

    /**
     * Backs up now.
     *
     * @param steps their names, as in the status of backups
     */
    record Backup(String location, List<String> steps) implements CommandPlan {}

    /**
     * Returns one volume or host path to a backup.
     *
     * @param hostPath empty for a volume
     * @param services those that restart
     * @param keepsOldData whether the node has data that it replaces
     */
    record VolumeRestore(
            String volume,
            String hostPath,
            String node,
            BackupSnapshots.Snapshot backup,
            List<String> services,
            boolean keepsOldData)
            implements CommandPlan {
        @Override
        public List<DataLoss> losses() {
            return List.of(new DataLoss(Kind.WRITES_SINCE_BACKUP, List.of(volume), "", backup.time()));
        }
    }

    /** Returns a project to a restore point. */
    record ProjectRollback(AppRollback rollback) implements CommandPlan {
        @Override
        public List<DataLoss> losses() {
            return rollback.data().isEmpty()
                    ? List.of()
                    : List.of(new DataLoss(Kind.WRITES_SINCE_DEPLOYMENT, rollback.data(), "", rollback.time()));
        }
    }

    /** Deletes an app for good. */
    record Forget(ForgottenApp app) implements CommandPlan {
        @Override
        public List<DataLoss> losses() {
            return List.of(DataLoss.of(Kind.DELETED, app.app()));
        }
    }

    record AppRestore(AppRestoreReport restore) implements CommandPlan {
        @Override
        public List<DataLoss> losses() {
            return restore.data().isEmpty()
                    ? List.of()
                    : List.of(new DataLoss(Kind.WRITES_SINCE_BACKUP, restore.data(), "", restore.time()));
        }
    }

    /**
     * Turns the protection of an app on or off.
     *
     * @param data that of the details, without the host paths that are copied with another one
     * @param converted the directories to replace with volumes
     */
    record Protection(ProtectionDetails details, List<ProtectionDetails.Data> data, List<String> converted)
            implements CommandPlan {
        @Override
        public List<DataLoss> losses() {
            List<String> losing = data.stream()
                    .filter(item -> !details.enabled() && !item.ready())
                    .map(ProtectionDetails.Data::source)
                    .toList();
            return losing.isEmpty() ? List.of() : List.of(DataLoss.of(Kind.SECOND_COPY, losing));
        }

        @Override
        public Object terms() {
            return List.of(details.grants(), losses());
        }
    }

    /**
     * Starts an app on its standby.
     *
     * @param moves with host paths in place of their records' names; none if the app has failed over already
     */
    record Failover(String app, List<StackTakeover.Move> moves) implements CommandPlan {
        @Override
        public List<DataLoss> losses() {
            return moves.stream()
                    .map(move -> new DataLoss(Kind.WRITES_SINCE_COPY, move.volumes(), "", move.copiedAt()))
                    .toList();
        }
    }

    /**
     * Takes an app home.
     *
     * @param moves none if the app is at home
     */
    record Failback(String app, List<StackTakeover.Move> moves) implements CommandPlan {}

    /**
     * Moves an app to another node.
     *
     * @param data none if it is there already
     * @param grants what a project is allowed there
     */
    record Move(String app, String node, List<String> data, List<String> grants) implements CommandPlan {}

    record Rebalance(RebalanceForecast forecast) implements CommandPlan {
        @Override
        public Object terms() {
            return List.of();
        }
    }
}
