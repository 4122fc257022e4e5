package io.skep.api.app;

import com.google.protobuf.Empty;
import com.google.protobuf.Message;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.apitypes.None;
import io.skep.apitypes.backup.AppBackupCalls;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.operations.EngineProvider;
import io.skep.operations.project.LocalProjectBackups;
import io.skep.operations.project.ProjectJournals;
import io.skep.wire.BackupRepository;
import io.skep.wire.DrillOrder;
import io.skep.wire.InventoryOrder;
import io.skep.wire.ProjectBackupOrder;
import io.skep.wire.ProjectRestoreOrder;
import java.util.Map;

/** The requests to back up, restore and try the apps on this node. */
public final class LocalProjectEndpoints {
    private LocalProjectEndpoints() {}

    /** Adds the requests of the managers. */
    public static void addToNode(Router router, LocalProjectBackups projects) {
        router.add(
                AppBackupCalls.INVENTORY,
                Router.InputMode.WHOLE,
                call -> bytes(
                        projects.inventory(InventoryOrder.parseFrom(call.raw().body()))));
        router.add(AppBackupCalls.OPEN_REPOSITORY, Router.InputMode.WHOLE, call -> {
            projects.open(BackupRepository.parseFrom(call.raw().body()));
            return bytes(Empty.getDefaultInstance());
        });
        router.add(
                AppBackupCalls.SAVE_PROJECT,
                Router.InputMode.WHOLE,
                call -> bytes(
                        projects.save(ProjectBackupOrder.parseFrom(call.raw().body()))));
        router.add(
                AppBackupCalls.RESTORE_PROJECT,
                Router.InputMode.WHOLE,
                call -> call.reply(projects.restore(
                        ProjectRestoreOrder.parseFrom(call.raw().body()))));
        router.add(
                AppBackupCalls.SURVEY_PROJECT,
                Router.InputMode.WHOLE,
                call -> bytes(projects.survey(call.raw().body().toStringUtf8())));
        router.add(
                AppBackupCalls.DRILL,
                Router.InputMode.WHOLE,
                call -> bytes(projects.drill(DrillOrder.parseFrom(call.raw().body()))));
    }

    /** Adds the request that needs no manager. */
    public static void addLocalTo(Router router, EngineProvider provider) {
        router.add(BackupRoutes.RELEASE_HOLD, call -> {
            new ProjectJournals(provider.engine()).giveUp(call.path("name"));
            return None.NONE;
        });
    }

    private static Reply bytes(Message message) {
        return new Reply.Buffered(200, "application/octet-stream", message.toByteString(), Map.of());
    }
}
