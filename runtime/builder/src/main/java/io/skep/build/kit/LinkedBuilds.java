package io.skep.build.kit;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.skep.build.BaseImage;
import io.skep.build.BuildException;
import io.skep.build.Builder;
import io.skep.build.dockerfile.Lines;
import io.skep.buildkit.gateway.Definition;
import io.skep.buildkit.gateway.Operation;
import io.skep.common.Digests;
import io.skep.engine.Workbench;
import io.skep.image.oci.Json;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Resolves the results of other builds that a build uses as a base or copy source: {@code target:NAME} in Bake,
 * {@code service:NAME} in Compose.
 *
 * <p>Clients pass the definition of a result between builds without inspecting it, so it contains only the build
 * reference. They keep the providing build open until the dependent one is planned.
 */
final class LinkedBuilds {
    private static final String SCHEME = "skep://";

    private final KitBuilds builds;
    private final Map<String, Definition> inputs;
    private final Map<String, Workbench.Tree> trees = new ConcurrentHashMap<>();

    LinkedBuilds(KitBuilds builds, Map<String, Definition> inputs) {
        this.builds = builds;
        this.inputs = inputs;
    }

    /** Returns what stands for the result of a build. */
    static Definition definition(String reference) {
        Operation source = Operation.newBuilder()
                .setSource(Operation.Source.newBuilder().setIdentifier(SCHEME + reference))
                .build();
        String digest = Digests.of(source.toByteArray());
        Operation result = Operation.newBuilder()
                .addInputs(Operation.Input.newBuilder().setDigest(digest))
                .build();
        return Definition.newBuilder()
                .addOperations(source.toByteString())
                .addOperations(result.toByteString())
                .putMetadata(digest, Definition.Metadata.getDefaultInstance())
                .build();
    }

    /** Runs the other build's steps and holds its files in this build's workspace. */
    BaseImage find(String input, String platform, Workbench bench) throws InterruptedException {
        Builder.Built built = builds.await(reference(input)).lend(platform, bench);
        String id = Digests.of(Json.write(built.document()));
        trees.put(id, built.files());
        return new BaseImage("target " + input.substring(input.indexOf('-') + 1), id, built.document());
    }

    private String reference(String input) {
        try {
            for (ByteString each :
                    inputs.getOrDefault(input, Definition.getDefaultInstance()).getOperationsList()) {
                String identifier = Operation.parseFrom(each).getSource().getIdentifier();
                if (identifier.startsWith(SCHEME)) {
                    return identifier.substring(SCHEME.length());
                }
            }
        } catch (InvalidProtocolBufferException e) {
            // Then it is none of Skep's.
        }
        throw new BuildException(
                "linked target is built on another node: push its image and reference that instead", Lines.NONE);
    }

    /** Returns the files of an image if another build made it. */
    Optional<Workbench.Tree> tree(BaseImage image) {
        return Optional.ofNullable(trees.get(image.id()));
    }
}
