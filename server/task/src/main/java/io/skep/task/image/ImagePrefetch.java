package io.skep.task.image;

import io.skep.agent.exec.VolumeOperator;
import io.skep.common.EngineException;
import io.skep.common.image.DownloadProgress;
import io.skep.image.ImageProgress;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeProgress;
import io.skep.wire.VolumeReport;
import java.io.IOException;
import java.time.InstantSource;
import java.util.Comparator;

/** Pulls images before the tasks that need them exist, and reports its progress to the leader. */
public final class ImagePrefetch {
    private ImagePrefetch() {}

    public static void run(TaskImages images, VolumeOperation.Pull pull, VolumeOperator.Context context)
            throws IOException, InterruptedException {
        DownloadProgress layers = new DownloadProgress(InstantSource.system(), amount -> {
            var _ = context.report(VolumeReport.newBuilder()
                    .setState(VolumeReport.State.RUNNING)
                    .setProgress(
                            VolumeProgress.newBuilder().setBytes(amount.bytes()).setTotalBytes(amount.totalBytes()))
                    .build());
        });
        // A mistyped tag has no digest, and should fail before the long downloads.
        for (VolumeOperation.Pull.Image image : pull.getImagesList().stream()
                .sorted(Comparator.comparing(each -> each.getReference().contains("@")))
                .toList()) {
            String cause = "no such image";
            try {
                images.pull(image.getReference(), image.getRegistryAuth(), progress -> {
                    if (progress instanceof ImageProgress.Transfer layer) {
                        layers.update(layer.id(), layer.current(), layer.total());
                    }
                });
            } catch (EngineException e) {
                cause = e.text();
            }
            if (!images.has(image.getReference())) {
                throw new IOException("failed to pull " + image.getReference() + ": " + cause);
            }
        }
    }
}
