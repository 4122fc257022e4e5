package io.skep.api.backup;

import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.ResponseOutputStream;
import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.backup.AppBackupCalls;
import io.skep.common.image.UpdatedImages;
import io.skep.common.volume.OldData;
import io.skep.image.SpareImages;
import io.skep.operations.EngineProvider;
import io.skep.operations.backup.PathRestorer;
import io.skep.operations.backup.PathSaver;
import io.skep.wire.SavedPaths;
import java.io.OutputStream;
import java.util.Map;

/** Serves the managers' requests for the images and files of this node's apps. */
public final class LocalAppBackupEndpoints {
    private final EngineProvider engineProvider;

    public LocalAppBackupEndpoints(EngineProvider engineProvider) {
        this.engineProvider = engineProvider;
    }

    public void addTo(Router router) {
        router.add(
                AppBackupCalls.REPLACE_PATHS,
                Router.InputMode.WHOLE,
                call -> call.reply(
                        PathRestorer.replace(SavedPaths.parseFrom(call.raw().body()), OldData.replacedSuffix())));
        router.add(AppBackupCalls.FIND_IMAGE, call -> findImage(call.bodyFromNode()));
        router.add(AppBackupCalls.EXPORT_IMAGE, Router.InputMode.WHOLE, call -> exportImage(call.query()));
        router.add(
                AppBackupCalls.SAVE_PATHS,
                Router.InputMode.WHOLE,
                call -> new Reply.Buffered(
                        200,
                        "application/octet-stream",
                        PathSaver.save(call.bodyFromNode()).toByteString(),
                        Map.of()));
        router.add(
                AppBackupCalls.RESTORE_PATHS,
                Router.InputMode.STREAMED,
                call -> Reply.json(JsonOut.of(
                        PathRestorer.restore(SavedPaths.parseFrom(call.raw().input())))));
    }

    private AppBackupCalls.ImageAnswer findImage(AppBackupCalls.ImageQuestion question) throws InterruptedException {
        SpareImages images = engineProvider.engine().images().spares();
        String reference = question.reference();
        String digest = images.find(reference)
                .orElseThrow(() -> new ApiException(404, "No such image: " + reference))
                .digest();
        return new AppBackupCalls.ImageAnswer(
                digest,
                images.outlastsHost(reference, question.registryAuth()),
                images.find(UpdatedImages.withoutDigest(reference))
                        .filter(tagged -> tagged.digest().equals(digest))
                        .isPresent());
    }

    private Reply exportImage(AppBackupCalls.ImageVersion version) {
        SpareImages images = engineProvider.engine().images().spares();
        return new Reply.Streamed(200, "application/x-tar", out -> {
            try (OutputStream pieces = ResponseOutputStream.buffered(out)) {
                images.export(version.reference(), version.digest(), pieces);
            }
        });
    }
}
