package io.skep.build.kit;

import io.skep.build.BaseImage;
import io.skep.build.BuildException;
import io.skep.build.Planner;
import io.skep.build.dockerfile.Lines;
import io.skep.engine.Workbench;
import io.skep.engine.Workbench.Tree;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.Platform;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Base images from {@code --build-context NAME=oci-layout://DIRECTORY}. Layers are fetched when a step needs them. */
final class OciLayouts {
    /** The client replaces the directory with the id of a store, and resolves the tag. */
    private static final Pattern ADDRESS =
            Pattern.compile(Planner.OCI_LAYOUT + "(?<store>[^:@]+)(?::[^@]*)?@(?<digest>sha256:[0-9a-f]{64})");

    private final ClientFiles.Client client;
    private final Workbench bench;
    private final Map<String, Found> byId = new ConcurrentHashMap<>();

    private record Found(ClientStore store, ClientStore.Image image) {}

    OciLayouts(ClientFiles.Client client, Workbench bench) {
        this.client = client;
        this.bench = bench;
    }

    /** @param platform empty for that of this host */
    BaseImage find(String address, String platform) throws InterruptedException {
        Matcher parts = ADDRESS.matcher(address);
        if (!parts.matches()) {
            throw new BuildException("invalid OCI layout context: expected oci-layout://STORE@DIGEST", Lines.NONE);
        }
        try {
            ClientStore store = new ClientStore(client.session(), "oci:" + parts.group("store"));
            ClientStore.Image image =
                    store.image(parts.group("digest"), platform.isEmpty() ? Platform.host() : Platform.parse(platform));
            byId.put(image.id(), new Found(store, image));
            return new BaseImage(
                    "oci-layout@" + image.manifestDigest(),
                    image.id(),
                    image.configuration().copy());
        } catch (IOException e) {
            throw new BuildException(String.valueOf(e.getMessage()), Lines.NONE);
        }
    }

    Optional<String> manifestDigest(BaseImage image) {
        return Optional.ofNullable(byId.get(image.id()))
                .map(found -> found.image().manifestDigest());
    }

    /** Returns the files of an image if it is from a layout. */
    Optional<Tree> tree(BaseImage image) throws IOException, InterruptedException {
        Found found = byId.get(image.id());
        if (found == null) {
            return Optional.empty();
        }
        List<String> diffIds = found.image().configuration().object("rootfs").texts("diff_ids");
        Tree tree = Tree.EMPTY;
        for (int i = 0; i < diffIds.size(); i++) {
            ContentDescriptor layer = found.image().layers().get(i);
            tree = bench.fetch(() -> found.store().open(layer), layer, diffIds.get(i), tree);
        }
        return Optional.of(tree);
    }
}
