package io.skep.control.follow;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import io.skep.common.Digests;
import io.skep.common.UpdatedImages;
import io.skep.common.label.SkepLabel;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.FollowedStack;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.SpecFingerprint;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Finds manual changes, by comparing a stack's services with fingerprints from its last deployment. It needs no
 * checkout, and reveals no secret.
 */
public final class StackDrift {
    /** Restarts, credentials and fields that follow from others. */
    private static final List<String> IGNORED =
            List.of("force_update", "pull_options", "platforms", "proxy", "proxy_port", "proxy_needs_skep", "image");

    /** Messages whose fields are compared one by one. */
    private static final List<String> NESTED = List.of("task", "container", "placement");

    private StackDrift() {}

    /** Describes each service that differs from the applied commit; none while the stack is being deployed. */
    public static List<String> of(ClusterState state, FollowedStack stack) {
        if (stack.getAppliedCommit().isEmpty()
                || FollowedStacks.due(stack) != null
                || StackUpdates.isActive(state, stack.getId())) {
            return List.of();
        }
        Map<String, String> lines = new TreeMap<>();
        stack.getAppliedServicesMap().keySet().forEach(name -> lines.put(name, "removed"));
        for (ServiceSpec spec : specs(state, stack.getId())) {
            String name = spec.getAnnotations().getName();
            SpecFingerprint applied = stack.getAppliedServicesMap().get(name);
            lines.put(name, applied == null ? "added" : String.join(", ", changes(applied, spec)));
        }
        return lines.entrySet().stream()
                .filter(line -> !line.getValue().isEmpty())
                .map(line -> "service " + line.getKey() + ": " + line.getValue())
                .toList();
    }

    private static List<String> changes(SpecFingerprint applied, ServiceSpec spec) {
        SpecFingerprint current = fingerprint(spec);
        List<String> changes = new ArrayList<>();
        String policy = spec.getAnnotations().getLabelsOrDefault(SkepLabel.UPDATE.key(), "");
        if (!applied.getImage().equals(current.getImage())
                && !UpdatedImages.keeps(policy, applied.getImage(), applied.getImage(), current.getImage())) {
            changes.add("image " + UpdatedImages.shortName(applied.getImage()) + " -> "
                    + UpdatedImages.shortName(current.getImage()));
        }
        if (applied.getReplicas() != current.getReplicas()) {
            changes.add("replicas " + applied.getReplicas() + " -> " + current.getReplicas());
        }
        Stream.concat(applied.getFieldsMap().keySet().stream(), current.getFieldsMap().keySet().stream())
                .sorted()
                .distinct()
                .filter(field -> applied.getFieldsOrDefault(field, 0) != current.getFieldsOrDefault(field, 0))
                .forEach(field -> changes.add(displayName(field) + " changed"));
        return changes;
    }

    private static String displayName(String field) {
        return switch (field) {
            case "annotations" -> "labels";
            case "labels" -> "container labels";
            case "env" -> "environment";
            case "endpoint" -> "ports";
            case "update", "rollback", "restart" -> field + " policy";
            default -> field.replace('_', ' ');
        };
    }

    static Map<String, SpecFingerprint> fingerprints(ClusterState state, String stack) {
        Map<String, SpecFingerprint> all = new TreeMap<>();
        specs(state, stack).forEach(spec -> all.put(spec.getAnnotations().getName(), fingerprint(spec)));
        return all;
    }

    private static List<ServiceSpec> specs(ClusterState state, String stack) {
        return StackUpdates.services(state, stack).stream()
                .map(Service::getSpec)
                .toList();
    }

    private static SpecFingerprint fingerprint(ServiceSpec spec) {
        SpecFingerprint.Builder fingerprint = SpecFingerprint.newBuilder()
                .setImage(spec.getTask().getContainer().getImage())
                .setReplicas(spec.getReplicated().getReplicas());
        addFields(spec.toBuilder().clearReplicated().build(), fingerprint);
        return fingerprint.build();
    }

    private static void addFields(Message message, SpecFingerprint.Builder fingerprint) {
        message.getAllFields().forEach((field, value) -> {
            if (NESTED.contains(field.getName())) {
                addFields((Message) value, fingerprint);
            } else if (!IGNORED.contains(field.getName())) {
                String text = canonical(field, value);
                if (!text.isEmpty()) {
                    fingerprint.putFields(
                            field.getName(),
                            ByteBuffer.wrap(Digests.sha256().digest(text.getBytes(UTF_8)))
                                    .getLong());
                }
            }
        });
    }

    /** Ignores what docker service update changes in passing: it adds empty objects, and sorts lists. */
    private static String canonical(FieldDescriptor field, Object value) {
        return switch (value) {
            case List<?> list -> {
                Stream<String> items =
                        list.stream().map(item -> canonical(field, item)).map(item -> item.length() + ":" + item);
                boolean ordered = List.of("command", "args", "test").contains(field.getName());
                yield (ordered ? items : items.sorted()).collect(Collectors.joining());
            }
            case Message message -> {
                StringBuilder text = new StringBuilder();
                message.getAllFields().forEach((inner, content) -> {
                    String part = canonical(inner, content);
                    text.append(part.isEmpty() ? "" : inner.getNumber() + "{" + part + "}");
                });
                yield text.toString();
            }
            case ByteString bytes -> HexFormat.of().formatHex(bytes.toByteArray());
            default -> value.toString();
        };
    }
}
