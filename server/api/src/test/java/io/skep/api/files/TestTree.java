package io.skep.api.files;

import com.google.protobuf.ByteString;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.common.Digests;
import io.skep.common.files.FileTree;
import io.skep.common.files.FileTreeWriter;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.store.view.StackFileTree;
import io.skep.wire.Annotations;
import io.skep.wire.Command;
import io.skep.wire.ConfigSpec;
import io.skep.wire.CreateConfigRequest;
import io.skep.wire.Mount;
import io.skep.wire.TaskSpec;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.UUID;

/** A tree with one file, whose content is cut into the given parts. */
record TestTree(String stack, List<String> parts) {
    TestTree(String stack, String... parts) {
        this(stack, List.of(parts));
    }

    static String digest(String part) {
        return Digests.of(part.getBytes(StandardCharsets.UTF_8));
    }

    static Reply send(Router router, String method, String uri, ByteString body) {
        return router.handle(method, uri, new DefaultHttpHeaders().add("Content-Type", "application/json"), body);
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
        return new StackFileTree(stack, Digests.of(index().toByteArray()));
    }

    String uri() {
        return "/skep/files/trees/" + id().digest() + "?stack=" + stack;
    }

    Reply putPart(Router router, String part) {
        return send(
                router, "PUT", "/skep/files/parts/" + digest(part) + "?stack=" + stack, ByteString.copyFromUtf8(part));
    }

    Reply putIndex(Router router) {
        return send(router, "PUT", uri(), index());
    }

    /** Returns the status of the last request. */
    int upload(Router router) {
        parts.forEach(part -> putPart(router, part));
        return putIndex(router).status();
    }

    int head(Router router) {
        return send(router, "HEAD", uri(), ByteString.EMPTY).status();
    }

    Annotations.Builder annotations(String name) {
        return Annotations.newBuilder().setName(name).putLabels(StackLabels.NAMESPACE, stack);
    }

    TaskSpec mounted() {
        TaskSpec.Builder spec = TaskSpec.newBuilder();
        spec.getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .getVolumeOptionsBuilder()
                .putLabels(SkepLabel.FILES.key(), id().digest());
        return spec.build();
    }

    /** Returns the command that creates a config which keeps the tree. */
    Command keep() {
        return Command.newBuilder()
                .setRequestId(UUID.randomUUID().toString())
                .setCreateConfig(CreateConfigRequest.newBuilder()
                        .setSpec(ConfigSpec.newBuilder()
                                .setAnnotations(annotations(stack + "_" + parts.getLast())
                                        .putLabels(SkepLabel.FILES_KEEP.key(), digest("absent") + "," + id().digest()))
                                .setData(ByteString.copyFromUtf8("x"))))
                .build();
    }
}
