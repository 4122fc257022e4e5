package io.skep.control.command;

import com.google.protobuf.ByteString;
import io.skep.control.ControlFixtures;
import io.skep.wire.Annotations;
import io.skep.wire.Command;
import io.skep.wire.Mount;
import io.skep.wire.ServiceSpec;
import java.util.Map;

/** Builds the commands that set labels on each type of object. */
final class LabelCommands {
    private static final ByteString DATA = ByteString.copyFromUtf8("data");

    private LabelCommands() {}

    /** Returns a command for an object named {@code web} with the label {@code team=shop}, or for the node oak. */
    static Command.Builder setting(String target, Map<String, String> labels) {
        Annotations.Builder own = ControlFixtures.name("web").putLabels("team", "shop");
        ServiceSpec.Builder service = ControlFixtures.spec("web", 1).setAnnotations(own);
        own.putAllLabels(labels);
        Command.Builder command = Command.newBuilder();
        switch (target) {
            case "service" -> command.getCreateServiceBuilder().setSpec(service.setAnnotations(own));
            case "container" -> {
                service.getTaskBuilder().getContainerBuilder().putAllLabels(labels);
                command.getCreateServiceBuilder().setSpec(service);
            }
            case "volume" -> {
                Mount.Builder mount =
                        service.getTaskBuilder().getContainerBuilder().addMountsBuilder();
                mount.setType(Mount.Type.VOLUME).setTarget("/data");
                mount.getVolumeOptionsBuilder().putAllLabels(labels);
                command.getCreateServiceBuilder().setSpec(service);
            }
            case "network" -> command.getCreateNetworkBuilder().getSpecBuilder().setAnnotations(own);
            case "secret" ->
                command.getCreateSecretBuilder()
                        .getSpecBuilder()
                        .setAnnotations(own)
                        .setData(DATA);
            case "config" ->
                command.getCreateConfigBuilder()
                        .getSpecBuilder()
                        .setAnnotations(own)
                        .setData(DATA);
            case "node" ->
                command.getUpdateNodeBuilder().setNodeId("oak").getSpecBuilder().setAnnotations(own);
            case "swarm" -> command.getUpdateClusterBuilder().getSpecBuilder().setAnnotations(own);
            default -> throw new IllegalArgumentException("no command sets the labels of: " + target);
        }
        return command;
    }
}
