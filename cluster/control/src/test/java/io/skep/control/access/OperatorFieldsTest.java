package io.skep.control.access;

import static io.skep.control.ControlFixtures.ids;
import static io.skep.control.ControlFixtures.name;
import static io.skep.control.ControlFixtures.world;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import io.skep.common.label.StackLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.ReplicatedTestState;
import io.skep.control.TestLeader;
import io.skep.store.Kind;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.Annotations;
import io.skep.wire.ApiCaller;
import io.skep.wire.Command;
import io.skep.wire.Config;
import io.skep.wire.ConfigSpec;
import io.skep.wire.ContainerSpec;
import io.skep.wire.Mount;
import io.skep.wire.Network;
import io.skep.wire.NetworkSpec;
import io.skep.wire.Secret;
import io.skep.wire.SecretSpec;
import io.skep.wire.ServiceSpec;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Checks that every spec field has a decision in {@code operator-fields.txt} and that the policy enforces it, by
 * setting the field in an otherwise allowed spec.
 */
class OperatorFieldsTest {
    private static final Map<String, Descriptor> SPECS = Map.of(
            "service", ServiceSpec.getDescriptor(),
            "network", NetworkSpec.getDescriptor(),
            "secret", SecretSpec.getDescriptor(),
            "config", ConfigSpec.getDescriptor());

    private final ReplicatedTestState world = world();
    private final Map<String, Decision> decisions = new LinkedHashMap<>();

    /**
     * One line of {@code operator-fields.txt}.
     *
     * @param value the value to test with; empty for any value
     */
    private record Decision(boolean allowed, String value) {}

    private static Annotations.Builder own() {
        return name("shop_x").putLabels(StackLabels.NAMESPACE, "shop");
    }

    @BeforeEach
    void prepare() throws Exception {
        Path file = Path.of(OperatorFieldsTest.class
                .getResource("/io/skep/control/access/operator-fields.txt")
                .toURI());
        for (String line : Files.readAllLines(file)) {
            if (!line.isBlank() && !line.startsWith("#")) {
                String[] words = line.split(" +", 3);
                assertThat(words[0]).isIn("allowed", "restricted");
                decisions.put(words[1], new Decision(words[0].equals("allowed"), words.length > 2 ? words[2] : ""));
            }
        }
        AccessRule.Builder rule = AccessRule.newBuilder()
                .setSubject("anna")
                .setRole(AccessRule.Role.OPERATOR)
                .addStacks("shop");
        new TestLeader(world, ids(1)).change(transaction -> {
            transaction.put(
                    Kind.CLUSTER,
                    ControlFixtures.cluster()
                            .setAccess(Access.newBuilder().setEnabled(true).addRules(rule))
                            .build());
            Network.Builder network = ControlFixtures.network("shop_x").setId("own");
            network.getSpecBuilder().setAnnotations(own());
            transaction.put(Kind.NETWORK, network.build());
            Secret.Builder secret = Secret.newBuilder().setId("own");
            secret.getSpecBuilder().setAnnotations(own());
            transaction.put(Kind.SECRET, secret.build());
            Config.Builder config = Config.newBuilder().setId("own");
            config.getSpecBuilder().setAnnotations(own());
            transaction.put(Kind.CONFIG, config.build());
        });
    }

    /** Returns an allowed spec that has one element in each list whose empty element would be denied. */
    private static ServiceSpec.Builder service() {
        ServiceSpec.Builder spec = ControlFixtures.spec("shop_x", 1).setAnnotations(own());
        spec.addNetworksBuilder().setTarget("own");
        spec.getTaskBuilder().addNetworksBuilder().setTarget("own");
        ContainerSpec.Builder container = spec.getTaskBuilder().getContainerBuilder();
        container.addMountsBuilder().setType(Mount.Type.VOLUME).setSource("shop_data");
        container.addSecretsBuilder().setSecretId("own");
        container.addConfigsBuilder().setConfigId("own");
        container.addUlimitsBuilder().setName("nofile");
        return spec;
    }

    @Test
    void everyFieldHasADecision() {
        List<String> fields = new ArrayList<>();
        SPECS.forEach((kind, descriptor) -> addFields(kind, descriptor, fields));

        assertThat(decisions.keySet())
                .as("decide whether operators may set a new field, and add it to operator-fields.txt")
                .containsExactlyInAnyOrderElementsOf(fields);
    }

    /** A message that is restricted as a whole needs no decisions about its fields. */
    private void addFields(String prefix, Descriptor message, List<String> fields) {
        for (FieldDescriptor field : message.getFields()) {
            String path = prefix + "." + field.getName();
            Decision decision = decisions.get(path);
            if (isLeaf(field) || (decision != null && !decision.allowed())) {
                fields.add(path);
            } else {
                addFields(path, field.getMessageType(), fields);
            }
        }
    }

    private static boolean isLeaf(FieldDescriptor field) {
        return field.getJavaType() != FieldDescriptor.JavaType.MESSAGE
                || field.isMapField()
                || field.getMessageType().getFields().isEmpty()
                || field.getMessageType().getFullName().startsWith("google.protobuf.");
    }

    @Test
    void policyEnforcesEveryDecision() {
        List<String> wrong = new ArrayList<>();
        decisions.forEach((path, decision) -> {
            String denial = denial(List.of(path.split("\\.", -1)), decision.value());
            if (decision.allowed() != (denial == null)) {
                wrong.add(path + ": " + Objects.requireNonNullElse(denial, "is not denied"));
            }
        });
        assertThat(wrong).isEmpty();
    }

    private @Nullable String denial(List<String> path, String value) {
        Command.Builder command =
                Command.newBuilder().setCaller(ApiCaller.newBuilder().setName("anna"));
        Message.Builder spec = switch (path.getFirst()) {
            case "service" ->
                command.getCreateServiceBuilder().setSpec(service()).getSpecBuilder();
            case "network" -> command.getCreateNetworkBuilder().getSpecBuilder().setAnnotations(own());
            case "secret" -> command.getCreateSecretBuilder().getSpecBuilder().setAnnotations(own());
            default -> command.getCreateConfigBuilder().getSpecBuilder().setAnnotations(own());
        };
        set(spec, path.subList(1, path.size()), value);
        CommandPolicy.Denial refusal = CommandPolicy.denial(world.state(), command.build());
        return refusal == null ? null : refusal.text();
    }

    private static void set(Message.Builder message, List<String> path, String value) {
        FieldDescriptor field = message.getDescriptorForType().findFieldByName(path.getFirst());
        List<String> rest = path.subList(1, path.size());
        if (rest.isEmpty() && field.isRepeated()) {
            message.addRepeatedField(field, sample(message, field, value));
        } else if (rest.isEmpty()) {
            message.setField(field, sample(message, field, value));
        } else if (field.isRepeated()) {
            if (message.getRepeatedFieldCount(field) == 0) {
                message.addRepeatedField(field, sample(message, field, ""));
            }
            set(message.getRepeatedFieldBuilder(field, 0), rest, value);
        } else {
            set(message.getFieldBuilder(field), rest, value);
        }
    }

    private static Object sample(Message.Builder parent, FieldDescriptor field, String value) {
        String text = value.isEmpty() ? "7" : value;
        return switch (field.getJavaType()) {
            case INT -> Integer.valueOf(text);
            case LONG -> Long.valueOf(text);
            case FLOAT -> Float.valueOf(text);
            case DOUBLE -> Double.valueOf(text);
            case BOOLEAN -> true;
            case STRING -> value.isEmpty() ? "x" : value;
            case BYTE_STRING -> ByteString.copyFromUtf8(text);
            case ENUM -> field.getEnumType().getValues().getLast();
            case MESSAGE -> {
                Message.Builder message = parent.newBuilderForField(field);
                if (field.isMapField()) {
                    set(message, List.of("key"), value);
                    set(message, List.of("value"), "");
                }
                yield message.build();
            }
        };
    }
}
