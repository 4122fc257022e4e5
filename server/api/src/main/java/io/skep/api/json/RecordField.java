package io.skep.api.json;

import com.google.protobuf.DescriptorProtos.FieldOptions;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import io.skep.engine.record.Empty;
import io.skep.engine.record.Json;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * A field of an engine record that the API shows, with its options from {@code json.proto}.
 *
 * @param givenIn the flag that records an explicit empty list, if the field has one
 */
record RecordField(
        FieldDescriptor descriptor,
        boolean inlined,
        Empty empty,
        int sinceMinor,
        @Nullable FieldDescriptor givenIn) {
    /** Looking up an option costs more than writing the field. */
    private static final Map<Descriptor, List<RecordField>> BY_TYPE = new ConcurrentHashMap<>();

    /** Returns the fields of a record in the order of its descriptor, without the internal ones. */
    static List<RecordField> of(Descriptor type) {
        return BY_TYPE.computeIfAbsent(
                type,
                _ -> type.getFields().stream()
                        .filter(field -> !field.getOptions().getExtension(Json.internal))
                        .map(RecordField::read)
                        .toList());
    }

    private static RecordField read(FieldDescriptor field) {
        FieldOptions options = field.getOptions();
        return new RecordField(
                field,
                options.getExtension(Json.inlined),
                options.getExtension(Json.empty),
                options.getExtension(Json.sinceMinor),
                field.getContainingType().findFieldByName(options.getExtension(Json.givenIn)));
    }
}
