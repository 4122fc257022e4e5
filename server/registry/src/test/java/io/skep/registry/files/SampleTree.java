package io.skep.registry.files;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.skep.common.Digests;
import io.skep.common.files.FileTree;
import io.skep.common.files.FileTreeWriter;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.registry.InMemoryCluster;
import io.skep.store.view.StackFileTree;
import io.skep.wire.Annotations;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;

/** A tree of the stack app with one file, whose content is cut into the given parts. */
record SampleTree(List<String> parts) {
    static final String STACK = "app";

    private static final Annotations OF_STACK = Annotations.newBuilder()
            .setName("app_web")
            .putLabels(StackLabels.NAMESPACE, STACK)
            .build();

    SampleTree(String... parts) {
        this(List.of(parts));
    }

    static String digest(String text) {
        return Digests.of(text.getBytes(UTF_8));
    }

    static InputStream stream(String text) {
        return ByteString.copyFromUtf8(text).newInput();
    }

    ByteString index() {
        String content = String.join("", parts);
        return ByteString.copyFrom(FileTreeWriter.index(
                parts.stream()
                        .map(part -> new FileTree.Part(digest(part), part.length()))
                        .toList(),
                List.of(
                        FileTree.Entry.directory("", 0755),
                        FileTree.Entry.file("file", 0644, content.length(), digest(content)))));
    }

    StackFileTree id() {
        return new StackFileTree(STACK, Digests.of(index().toByteArray()));
    }

    void storeIn(FileTreeStore store) throws IOException {
        for (String part : parts) {
            store.putPart(STACK, digest(part), stream(part));
        }
        store.putIndex(id(), index().newInput());
    }

    /** Responds as a node that has this tree and no other. */
    List<NodeAnswer> serve(NodeRequest request) {
        if (request.getUri().equals(FileTreePeers.PATH + "tree/" + id().digest() + "?stack=app")) {
            return InMemoryCluster.response(200, index());
        }
        return parts.stream()
                .filter(part -> request.getUri().equals(FileTreePeers.PATH + "part/" + digest(part) + "?stack=app"))
                .map(part -> InMemoryCluster.response(200, part))
                .findFirst()
                .orElse(InMemoryCluster.response(404, ""));
    }

    Service service() {
        Service.Builder service = Service.newBuilder().setId("service");
        service.getSpecBuilder().setAnnotations(OF_STACK).setTask(mounted());
        return service.build();
    }

    Task taskOn(String nodeId) {
        return Task.newBuilder()
                .setId("task")
                .setNodeId(nodeId)
                .setServiceAnnotations(OF_STACK)
                .setSpec(mounted())
                .build();
    }

    private TaskSpec mounted() {
        TaskSpec.Builder spec = TaskSpec.newBuilder();
        spec.getContainerBuilder()
                .addMountsBuilder()
                .getVolumeOptionsBuilder()
                .putLabels(SkepLabel.FILES.key(), id().digest());
        return spec.build();
    }
}
