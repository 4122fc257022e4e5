package io.skep.api.reference;

import com.fasterxml.classmate.ResolvedType;
import com.github.victools.jsonschema.generator.CustomDefinition;
import com.github.victools.jsonschema.generator.FieldScope;
import com.github.victools.jsonschema.generator.Option;
import com.github.victools.jsonschema.generator.OptionPreset;
import com.github.victools.jsonschema.generator.SchemaBuilder;
import com.github.victools.jsonschema.generator.SchemaGenerationContext;
import com.github.victools.jsonschema.generator.SchemaGenerator;
import com.github.victools.jsonschema.generator.SchemaGeneratorConfigBuilder;
import com.github.victools.jsonschema.generator.SchemaVersion;
import com.google.protobuf.ByteString;
import io.skep.apitypes.None;
import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.json.JsonField;
import io.skep.common.json.JsonView;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/** Configures the JSON Schema generator to describe records as {@code JsonEncoder} writes them. */
final class ApiSchemas {
    private final ApiSources sources;

    /** The daemon reads an absent field of these as empty, so none is required. */
    private final Set<Class<?>> inRequests = new HashSet<>();

    private final SchemaBuilder builder;

    ApiSchemas(ApiSources sources, List<? extends Class<?>> requests) {
        this.sources = sources;
        requests.forEach(this::addRequest);
        var config = new SchemaGeneratorConfigBuilder(SchemaVersion.DRAFT_2020_12, OptionPreset.PLAIN_JSON)
                .with(
                        Option.DEFINITIONS_FOR_ALL_OBJECTS,
                        Option.EXTRA_OPEN_API_FORMAT_VALUES,
                        Option.PLAIN_DEFINITION_KEYS,
                        Option.NULLABLE_ALWAYS_AS_ANYOF);
        config.forTypesInGeneral()
                .withPropertySorter((_, _) -> 0)
                .withDefinitionNamingStrategy((key, _) -> name(key.getType().getErasedType()))
                .withDescriptionResolver(
                        scope -> orNull(sources.text(scope.getType().getErasedType())))
                .withCustomDefinitionProvider(this::special);
        config.forFields()
                .withPropertyNameOverrideResolver(scope -> field(scope).name())
                .withRequiredCheck(scope -> field(scope).isAlwaysWritten() && !inRequests.contains(owner(scope)))
                .withNullableCheck(scope ->
                        !scope.isFakeContainerItemScope() && field(scope).writeNull())
                .withDescriptionResolver(scope -> scope.isFakeContainerItemScope()
                        ? null
                        : orNull(sources.text(owner(scope), scope.getDeclaredName())));
        builder = new SchemaGenerator(config.build()).buildMultipleSchemaDefinitions();
    }

    /** Returns a node that {@link #definitions} turns into a reference. */
    ObjectNode reference(Class<?> type) {
        return builder.createSchemaReference(type);
    }

    ObjectNode definitions() {
        return builder.collectDefinitions("components/schemas");
    }

    private @Nullable CustomDefinition special(ResolvedType resolved, SchemaGenerationContext context) {
        Class<?> type = resolved.getErasedType();
        ObjectNode schema = context.getGeneratorConfig().createObjectNode();
        if (type.isEnum()) {
            JsonEnums.names(type).forEach(schema.put("type", "string").putArray("enum")::add);
            List<String> texts = Stream.of(type.getEnumConstants())
                    .map(constant ->
                            sources.text(type, ((Enum<?>) constant).name()).whole())
                    .toList();
            if (!texts.getFirst().isEmpty()) {
                texts.forEach(schema.putArray("x-enum-descriptions")::add);
            }
            return new CustomDefinition(schema);
        } else if (type == ByteString.class) {
            schema.put("type", "string").put("format", "byte");
        } else if (type == JsonView.class) {
            schema.put("type", "object").put("additionalProperties", true);
        } else if (type == None.class) {
            schema.put("type", "object");
        } else if (type == Map.class) {
            schema.put("type", "object")
                    .set(
                            "additionalProperties",
                            context.createDefinitionReference(
                                    resolved.getTypeParameters().getLast()));
        } else if (type == List.class && resolved.getTypeParameters().getFirst().isInstanceOf(Number.class)) {
            // A series of samples has gaps.
            ObjectNode number =
                    context.createDefinition(resolved.getTypeParameters().getFirst());
            schema.put("type", "array").set("items", context.makeNullable(number));
        } else {
            return null;
        }
        return new CustomDefinition(
                schema, CustomDefinition.DefinitionType.INLINE, CustomDefinition.AttributeInclusion.NO);
    }

    private void addRequest(Type type) {
        if (type instanceof ParameterizedType generic) {
            Stream.of(generic.getActualTypeArguments()).forEach(this::addRequest);
        } else if (type instanceof Class<?> plain && plain.isRecord() && inRequests.add(plain)) {
            JsonField.of(plain).forEach(field -> addRequest(field.type()));
        }
    }

    /** Prefixes a nested type with its outer types, but writes {@code JobList} for {@code JobRoutes.JobList}. */
    private static String name(Class<?> type) {
        String outer = type.isMemberClass() ? name(type.getEnclosingClass()).replaceFirst("Routes$", "") : "";
        return type.getSimpleName().contains(outer) ? type.getSimpleName() : outer + type.getSimpleName();
    }

    private static Class<?> owner(FieldScope scope) {
        return scope.getDeclaringType().getErasedType();
    }

    private static JsonField field(FieldScope scope) {
        return JsonField.of(owner(scope)).stream()
                .filter(field -> field.component().getName().equals(scope.getDeclaredName()))
                .findFirst()
                .orElseThrow();
    }

    private static @Nullable String orNull(ApiSources.Text text) {
        return text.whole().isEmpty() ? null : text.whole();
    }
}
