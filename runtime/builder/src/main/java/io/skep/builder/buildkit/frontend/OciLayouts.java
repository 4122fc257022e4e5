package io.skep.builder.buildkit.frontend;

import io.skep.builder.buildkit.session.ClientContentStore;
import io.skep.builder.dockerfile.LineRange;
import io.skep.builder.plan.BaseImage;
import io.skep.builder.plan.BuildException;
import io.skep.builder.plan.Planner;
import io.skep.engine.workspace.BuildWorkspace;
import io.skep.engine.workspace.BuildWorkspace.Tree;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.OciPlatform;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Base images from {@code --build-context NAME=oci-layout://DIRECTORY}. Layers are fetched when a step needs them. */
public final class OciLayouts {
    /** The client replaces the directory with the id of a store, and resolves the tag. */
    private static final Pattern ADDRESS =
            Pattern.compile(Planner.OCI_LAYOUT + "(?<store>[^:@]+)(?::[^@]*)?@(?<digest>sha256:[0-9a-f]{64})");

    private final SessionContext.SessionSupplier client;
    private final BuildWorkspace workspace;
    private final Map<String, Found> byId = new ConcurrentHashMap<>();

    private record Found(ClientContentStore store, ClientContentStore.Image image) {}

    public OciLayouts(SessionContext.SessionSupplier client, BuildWorkspace workspace) {
        this.client = client;
        this.workspace = workspace;
    }

    /** Resolves a base image in an OCI layout of the client. An empty platform means that of this host. */
    public BaseImage find(String address, String platform) throws InterruptedException {
        Matcher parts = ADDRESS.matcher(address);
        if (!parts.matches()) {
            throw new BuildException("invalid OCI layout context: expected oci-layout://STORE@DIGEST", LineRange.NONE);
        }
        try {
            ClientContentStore store = new ClientContentStore(client.session(), "oci:" + parts.group("store"));
            ClientContentStore.Image image = store.image(
                    parts.group("digest"), platform.isEmpty() ? OciPlatform.host() : OciPlatform.parse(platform));
            byId.put(image.id(), new Found(store, image));
            return new BaseImage(
                    "oci-layout@" + image.manifestDigest(),
                    image.id(),
                    image.configuration().copy());
        } catch (IOException e) {
            throw new BuildException(String.valueOf(e.getMessage()), LineRange.NONE);
        }
    }

    public Optional<String> manifestDigest(BaseImage image) {
        return Optional.ofNullable(byId.get(image.id()))
                .map(found -> found.image().manifestDigest());
    }

    /** Returns the files of an image if it is from a layout. */
    public Optional<Tree> tree(BaseImage image) throws IOException, InterruptedException {
        Found found = byId.get(image.id());
        if (found == null) {
            return Optional.empty();
        }
        List<String> diffIds = found.image().configuration().object("rootfs").strings("diff_ids");
        Tree tree = Tree.EMPTY;
        for (int i = 0; i < diffIds.size(); i++) {
            ContentDescriptor layer = found.image().layers().get(i);
            tree = workspace.fetch(() -> found.store().open(layer), layer, diffIds.get(i), tree);
        }
        return Optional.of(tree);
    }
}
