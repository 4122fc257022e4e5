package io.skep.control.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.LabelTarget;
import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.model.ObjectLabels;
import io.skep.store.Kind;
import io.skep.wire.Annotations;
import io.skep.wire.Command;
import io.skep.wire.Config;
import io.skep.wire.Node;
import io.skep.wire.Secret;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LabelSpellingTest {
    private final TestCluster cluster =
            new TestCluster(1, ControlFixtures.node("oak").build());

    /** Returns the error or else the warnings, or null without either. */
    private static @Nullable String set(String target, String key) {
        TestCluster empty = new TestCluster(1, ControlFixtures.node("oak").build());
        Command.Builder command = LabelCommands.setting(target, Map.of(key, "x"));
        if (command.hasUpdateNode()) {
            command.getUpdateNodeBuilder()
                    .setNodeVersion(empty.node("oak").getMeta().getVersion());
        }
        List<String> warnings = LabelSpelling.warnings(
                command.hasCreateService()
                        ? ObjectLabels.of(command.getCreateService().getSpec(), null)
                        : ObjectLabels.setBy(empty.state(), command.build()));
        String error = empty.rejection(command);
        return error != null || warnings.isEmpty() ? error : String.join("\n", warnings);
    }

    private static String suggestion(String target, String written, String meant) {
        boolean rejected = meant.matches("io.skep.(proxy.(access|login|login-exempt)|network-mode|security-opt)");
        return (rejected ? "unknown label " + written : "unknown " + target + " label " + written + " has no effect")
                + "; did you mean " + meant + "?";
    }

    @Test
    void everyLabelThatUsersSetIsChecked() {
        for (SkepLabel label : SkepLabel.values()) {
            if (label.origin() == SkepLabel.Origin.USER) {
                String key = label.key();
                String doubled = key + key.charAt(key.length() - 1);
                for (LabelTarget target : label.targets()) {
                    assertThat(set(target.toString(), doubled)).isEqualTo(suggestion(target.toString(), doubled, key));
                }
            }
        }
    }

    @ParameterizedTest
    @CsvSource({
        "service, network_mode, network-mode",
        "service, backup.comand, backup.command",
        "service, alias, aliases",
        "service, proxy.hots, proxy.host",
        "service, proxy_host, proxy.host",
        "service, update.min_age, update.min-age",
        "service, date, update",
        "service, schedule.zone, schedule.timezone",
        "volume, Volume, volume",
        "volume, volume.writer, volume.writers",
        "volume, bakup, backup",
        "network, reserve, reserved",
        "secret, proxy.certificat, proxy.certificate",
        "node, regsitry, registry"
    })
    void namesTheLabelThatWasMeant(String target, String written, String meant) {
        assertThat(set(target, "io.skep." + written))
                .isEqualTo(suggestion(target, "io.skep." + written, "io.skep." + meant));
    }

    @ParameterizedTest
    @CsvSource({
        "service, io.skep.team",
        "service, io.skep.backup.owner",
        "service, io.skep.proxy.comment",
        "service, org.example.backup.comand",
        // Near only to a label of another type of object, or to one that Skep sets.
        "service, io.skep.rotated",
        "service, io.skep.versions",
        "service, io.skep.built-for",
        "volume, io.skep.file",
        "container, io.skep.schedule.note",
        "network, io.skep.names",
        "config, io.skep.port",
        "node, io.skep.gpu",
        // Spelled correctly, for another type of object.
        "service, io.skep.volume"
    })
    void acceptsOtherLabels(String target, String key) {
        assertThat(set(target, key)).isNull();
    }

    @ParameterizedTest
    @CsvSource({"service, proxy.acess", "service, network_mode"})
    void aStoredServiceKeepsItsMisspelledLabel(String target, String name) {
        String key = "io.skep." + name;
        ServiceSpec misspelled = LabelCommands.setting(target, Map.of(key, "x"))
                .getCreateService()
                .getSpec();
        String id = cluster.create(ControlFixtures.service("web", 1).setSpec(misspelled))
                .getId();

        ServiceSpec.Builder scaled = misspelled.toBuilder();
        scaled.getReplicatedBuilder().setReplicas(2);
        assertThat(update(id, scaled.build())).isNull();
        assertThat(cluster.service(id).getSpec()).isEqualTo(scaled.build());

        assertThat(update(id, ControlFixtures.spec("web", 1).build())).isNull();
        assertThat(update(id, misspelled)).as("a return to the previous spec").isNull();

        assertThat(update(id, ControlFixtures.spec("web", 1).build())).isNull();
        assertThat(update(id, ControlFixtures.spec("web", 2).build())).isNull();
        assertThat(update(id, misspelled)).startsWith("unknown label " + key);
    }

    @ParameterizedTest
    @CsvSource({
        "network_mode, the service label io.skep.network-mode",
        "backup.comand, the service label io.skep.backup.command",
        "network-mode, a service label",
        "proxy.host, a service label",
        "name,",
        "team,"
    })
    void warnsOfAServiceLabelOnTheContainer(String name, @Nullable String advice) {
        String key = "io.skep." + name;
        ServiceSpec spec = LabelCommands.setting("container", Map.of(key, "x"))
                .getCreateService()
                .getSpec();

        assertThat(LabelSpelling.warnings(spec))
                .isEqualTo(
                        advice == null
                                ? List.of()
                                : List.of("container label " + key + " has no effect; make it " + advice
                                        + " with --label, or move it to deploy.labels in the stack file"));
    }

    private @Nullable String update(String id, ServiceSpec spec) {
        Service service = cluster.service(id);
        Command.Builder command = Command.newBuilder();
        command.getUpdateServiceBuilder()
                .setServiceId(id)
                .setServiceVersion(service.getMeta().getVersion())
                .setSpec(spec);
        return cluster.rejection(command);
    }

    @Test
    void otherObjectsKeepAndGainMisspelledLabels() {
        Annotations stored = ControlFixtures.name("old")
                .putLabels("io.skep.rotat", "true")
                .putLabels("io.skep.registy", "pull")
                .build();
        Secret.Builder secret = Secret.newBuilder().setId("secret");
        secret.getSpecBuilder().setAnnotations(stored);
        Config.Builder config = Config.newBuilder().setId("config");
        config.getSpecBuilder().setAnnotations(stored);
        cluster.change(transaction -> {
            transaction.put(Kind.SECRET, secret.build());
            transaction.put(Kind.CONFIG, config.build());
        });
        cluster.node("oak", node -> node.getSpecBuilder().setAnnotations(stored));

        for (String target : new String[] {"secret", "config", "node"}) {
            assertThat(relabel(target, stored.toBuilder().putLabels("team", "shop")))
                    .isNull();
            assertThat(relabel(
                            target,
                            stored.toBuilder().putLabels("io.skep.rotates", "x").putLabels("io.skep.Registry", "x")))
                    .isNull();
        }
    }

    private @Nullable String relabel(String target, Annotations.Builder annotations) {
        Secret secret = Objects.requireNonNull(cluster.state().secrets().get("secret"));
        Config config = Objects.requireNonNull(cluster.state().configs().get("config"));
        Node node = cluster.node("oak");
        Command.Builder command = Command.newBuilder();
        switch (target) {
            case "secret" ->
                command.getUpdateSecretBuilder()
                        .setSecretId(secret.getId())
                        .setSecretVersion(secret.getMeta().getVersion())
                        .setSpec(secret.getSpec().toBuilder().setAnnotations(annotations));
            case "config" ->
                command.getUpdateConfigBuilder()
                        .setConfigId(config.getId())
                        .setConfigVersion(config.getMeta().getVersion())
                        .setSpec(config.getSpec().toBuilder().setAnnotations(annotations));
            default ->
                command.getUpdateNodeBuilder()
                        .setNodeId(node.getId())
                        .setNodeVersion(node.getMeta().getVersion())
                        .setSpec(node.getSpec().toBuilder().setAnnotations(annotations));
        }
        return cluster.rejection(command);
    }
}
