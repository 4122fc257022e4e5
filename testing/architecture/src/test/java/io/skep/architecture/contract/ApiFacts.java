package io.skep.architecture.contract;

import io.skep.api.contract.Contract;
import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.ErrorResponse;
import io.skep.apitypes.Payload;
import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.json.JsonField;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Describes the routes of {@code /skep/} by their shared types. {@code bin/record-contract} runs it on a release's
 * jars.
 */
final class ApiFacts {
    private ApiFacts() {}

    /** Takes the release's source tree, and the file to write. */
    public static void main(String[] arguments) throws IOException, ReflectiveOperationException {
        describe(routes(Path.of(arguments[0])).values()).write(Path.of(arguments[1]));
    }

    /** Returns the published routes by name. */
    static Map<String, ApiRoute<?, ?, ?>> routes(Path tree) throws IOException, ReflectiveOperationException {
        Path sources = tree.resolve("base/api-types/src/main/java");
        Map<String, ApiRoute<?, ?, ?>> routes = new TreeMap<>();
        try (Stream<Path> files = Files.walk(sources)) {
            for (Path file : files.filter(each -> each.toString().endsWith("Routes.java"))
                    .toList()) {
                String name =
                        sources.relativize(file).toString().replace(".java", "").replace('/', '.');
                for (Field field : Class.forName(name).getFields()) {
                    if (field.get(null) instanceof ApiRoute<?, ?, ?> route) {
                        routes.put(route.name(), route);
                    }
                }
            }
        }
        return routes;
    }

    static Contract describe(Collection<ApiRoute<?, ?, ?>> routes) {
        Contract contract = new Contract();
        for (ApiRoute<?, ?, ?> route : routes) {
            List<String> facts = new ArrayList<>();
            route.statuses().forEach(status -> facts.add("status " + status));
            for (JsonField field : JsonField.of(route.query())) {
                facts.add("query " + field.parameter() + (field.type().equals(boolean.class) ? " boolean" : " string"));
            }
            addBody("request ", route.request(), facts);
            addBody("response ", route.response(), facts);
            contract.add(route.name(), facts);
        }
        List<String> error = new ArrayList<>();
        addFields("response ", ErrorResponse.class, error);
        contract.add("errors", error);
        return contract;
    }

    private static void addBody(String side, Payload<?> body, List<String> facts) {
        if (body.form() == Payload.Form.ARRAY) {
            add(side + "[]", body.type(), facts);
        } else {
            addFields(side, body.type(), facts);
        }
    }

    private static void addFields(String path, Class<?> record, List<String> facts) {
        JsonField.of(record).forEach(field -> add(path + "." + field.name(), field.type(), facts));
    }

    private static void add(String path, Type type, List<String> facts) {
        if (type instanceof ParameterizedType generic) {
            Type[] arguments = generic.getActualTypeArguments();
            if (generic.getRawType().equals(List.class)) {
                add(path + "[]", arguments[0], facts);
            } else {
                facts.add(path + " object");
                add(path + ".*", arguments[1], facts);
            }
            return;
        }
        Class<?> plain = (Class<?>) type;
        facts.add(path + " "
                + switch (plain.getSimpleName()) {
                    case "boolean", "Boolean" -> "boolean";
                    case "int", "Integer", "long", "Long" -> "integer";
                    case "float", "Float", "double", "Double" -> "number";
                    default -> plain.isRecord() ? "object" : "string";
                });
        if (plain.isEnum()) {
            JsonEnums.names(plain).forEach(name -> facts.add(path + " may be " + name));
        } else if (plain.isRecord() && plain != JsonView.class) {
            addFields(path, plain, facts);
        }
    }
}
