package io.skep.builder.copy;

import io.skep.builder.plan.BuildStep;
import io.skep.engine.file.MountedRoot;
import io.skep.engine.workspace.BuildWorkspace;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * The sources of a COPY from a stage or an image. Layers are immutable, so they are mounted only if the digest is not
 * cached or the files must be copied.
 */
public final class StageFiles implements AutoCloseable {

    private final BuildWorkspace workspace;
    private final BuildWorkspace.Tree tree;
    private final BuildStep.Copy step;
    private @Nullable MountedRoot mounted;

    public StageFiles(BuildWorkspace workspace, BuildWorkspace.Tree tree, BuildStep.Copy step) {
        this.workspace = workspace;
        this.tree = tree;
        this.step = step;
    }

    public CopySources files() throws IOException {
        if (mounted == null) {
            mounted = workspace.open(tree);
        }
        return new CopySources(mounted.path(), mounted.root(), step.excludes());
    }

    public byte[] digest() throws IOException {
        boolean owners = step.owner().isEmpty();
        return ContentHasher.cachedDigest(
                tree.chainId(), step, owners, () -> ContentHasher.digest(files(), files().find(step), owners));
    }

    @Override
    public void close() throws IOException {
        if (mounted != null) {
            mounted.close();
        }
    }
}
