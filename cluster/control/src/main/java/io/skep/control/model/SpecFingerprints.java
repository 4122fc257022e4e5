package io.skep.control.model;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import io.skep.common.Digests;
import io.skep.common.image.UpdatedImages;
import io.skep.common.label.StackLabels;
import io.skep.wire.ServiceSpec;
import io.skep.wire.SpecFingerprint;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Compares service specs by a hash of each field, which reveals no secret. */
public final class SpecFingerprints {
    /** Restarts, credentials and fields that follow from others. */
    private static final List<String> IGNORED = List.of(
            "force_update",
            "pull_options",
            "platforms",
            "proxy",
            "proxy_port",
            "proxy_extra_ports",
            "proxy_needs_skep",
            "image");

    /** Messages whose fields are compared one by one. */
    private static final List<String> NESTED = List.of("task", "container", "placement");

    private SpecFingerprints() {}

    /** Names each difference. Only images and numbers of replicas appear with their values. */
    public static List<String> changes(SpecFingerprint earlier, SpecFingerprint current) {
        List<String> changes = new ArrayList<>();
        if (!earlier.getImage().equals(current.getImage())) {
            changes.add("image " + UpdatedImages.shortName(earlier.getImage()) + " -> "
                    + UpdatedImages.shortName(current.getImage()));
        }
        if (earlier.getReplicas() != current.getReplicas()) {
            changes.add("replicas " + earlier.getReplicas() + " -> " + current.getReplicas());
        }
        Stream.concat(earlier.getFieldsMap().keySet().stream(), current.getFieldsMap().keySet().stream())
                .sorted()
                .distinct()
                .filter(field -> earlier.getFieldsOrDefault(field, 0) != current.getFieldsOrDefault(field, 0))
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

    public static SpecFingerprint of(ServiceSpec spec) {
        SpecFingerprint.Builder fingerprint = SpecFingerprint.newBuilder()
                .setImage(spec.getTask().getContainer().getImage())
                .setReplicas(spec.getReplicated().getReplicas());
        addFields(spec.toBuilder().clearReplicated().build(), fingerprint);
        return fingerprint.build();
    }

    /** Returns the fingerprint with another value for the label that only repeats the image. */
    public static SpecFingerprint withImageLabel(ServiceSpec spec, String image) {
        ServiceSpec.Builder relabeled = spec.toBuilder();
        relabeled.getAnnotationsBuilder().putLabels(StackLabels.IMAGE, image);
        return of(relabeled.build());
    }

    /**
     * Returns a fingerprint whose labels equal those of a stored one if only the image's label differs. Stored hashes
     * include that label, so this tries the usual spellings of the stored image.
     */
    public static SpecFingerprint comparableTo(SpecFingerprint stored, ServiceSpec spec) {
        SpecFingerprint actual = of(spec);
        if (actual.getImage().equals(stored.getImage())) {
            return actual;
        }
        String tagged = stored.getImage().split("@", 2)[0];
        return Stream.of(tagged, tagged.replaceFirst(":latest$", ""), stored.getImage())
                .map(image -> withImageLabel(spec, image))
                .filter(each ->
                        each.getFieldsOrDefault("annotations", 0) == stored.getFieldsOrDefault("annotations", 0))
                .findFirst()
                .orElse(actual);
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
