package io.skep.builder.buildkit;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.skep.builder.Builder;
import io.skep.builder.dockerfile.LineRange;
import io.skep.builder.plan.BaseImage;
import io.skep.builder.plan.BuildException;
import io.skep.buildkit.gateway.Definition;
import io.skep.buildkit.gateway.Operation;
import io.skep.common.Digests;
import io.skep.engine.workspace.BuildWorkspace;
import io.skep.image.oci.OciJson;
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

    private final BuildJobs builds;
    private final Map<String, Definition> inputs;
    private final Map<String, BuildWorkspace.Tree> trees = new ConcurrentHashMap<>();

    LinkedBuilds(BuildJobs builds, Map<String, Definition> inputs) {
        this.builds = builds;
        this.inputs = inputs;
    }

    /** Returns a placeholder LLB definition that refers to a build's result. */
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
    BaseImage find(String input, String platform, BuildWorkspace workspace) throws InterruptedException {
        Builder.Result built = builds.await(reference(input)).buildForLinked(platform, workspace);
        String id = Digests.of(OciJson.write(built.config()));
        trees.put(id, built.files());
        return new BaseImage("target " + input.substring(input.indexOf('-') + 1), id, built.config());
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
            // Not a definition that Skep created.
        }
        throw new BuildException(
                "linked target is built on another node: push its image and reference that instead", LineRange.NONE);
    }

    /** Returns an image's file system if it is the result of a linked build. */
    Optional<BuildWorkspace.Tree> tree(BaseImage image) {
        return Optional.ofNullable(trees.get(image.id()));
    }
}
