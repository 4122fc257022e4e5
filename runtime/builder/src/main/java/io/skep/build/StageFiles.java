package io.skep.build;

import io.skep.engine.Workbench;
import io.skep.engine.file.MountedRoot;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * The sources of a COPY from a stage or an image. Layers are immutable, so they are mounted only if the digest is not
 * cached or the files must be copied.
 */
final class StageFiles implements AutoCloseable {

    private final Workbench bench;
    private final Workbench.Tree tree;
    private final Step.Copy step;
    private @Nullable MountedRoot mounted;

    StageFiles(Workbench bench, Workbench.Tree tree, Step.Copy step) {
        this.bench = bench;
        this.tree = tree;
        this.step = step;
    }

    Sources files() throws IOException {
        if (mounted == null) {
            mounted = bench.open(tree);
        }
        return new Sources(mounted.path(), mounted.root(), step.excludes());
    }

    byte[] digest() throws IOException {
        boolean owners = step.owner().isEmpty();
        return TreeDigest.ofVersion(
                tree.chainId(), step, owners, () -> TreeDigest.of(files(), files().find(step), owners));
    }

    @Override
    public void close() throws IOException {
        if (mounted != null) {
            mounted.close();
        }
    }
}
