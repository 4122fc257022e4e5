package io.skep.control.command;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.ControlFixtures;
import io.skep.control.TestLeader;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.Mount;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.UpdateServiceRequest;
import io.skep.wire.VolumeRecord;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Deploys mounts without a revision, as the 0.3.0 client does. */
class ShippedRevisionsTest {
    private static final String FILES = "io.skep.files";
    private static final String REVISION = "io.skep.files.revision";
    private static final Map<String, String> PLAIN = Map.of(FILES, digest("a"));
    private static final Map<String, String> EDITED = Map.of(
            FILES, digest("a"), REVISION, "2", FILES + ".untracked", digest("b"), FILES + ".removed", digest("c"));

    private final TestLeader leader = new TestLeader(ControlFixtures.world(), ControlFixtures.ids(1));

    @Test
    void theSameFilesKeepTheirVersion() {
        deploy("web", EDITED);
        assertThat(deploy("web", PLAIN)).isEqualTo(EDITED);
        assertThat(deploy("added", PLAIN)).isEqualTo(EDITED);
    }

    @Test
    void otherFilesGetTheNextRevisionInAllServices() {
        deploy("web", EDITED);
        deploy("worker", EDITED);
        Map<String, String> next = Map.of(FILES, digest("d"), REVISION, "3");
        assertThat(deploy("web", Map.of(FILES, digest("d")))).isEqualTo(next);
        assertThat(deploy("worker", Map.of(FILES, digest("d")))).isEqualTo(next);
    }

    @Test
    void aVolumeThatHasOutlivedItsServicesGetsALaterRevision() {
        deploy("web", EDITED);
        leader.change(transaction -> {
            transaction.remove(Kind.SERVICE, service("web").getId());
            transaction.put(
                    Kind.VOLUME, VolumeRecord.newBuilder().setName("shop_conf").build());
        });
        assertThat(deploy("web", PLAIN)).containsEntry(REVISION, Long.toString(ControlFixtures.START.getEpochSecond()));
    }

    @Test
    void aRollbackStillReturnsToAVersionWithoutARevision() {
        assertThat(deploy("web", PLAIN)).isEqualTo(PLAIN);
        deploy("web", EDITED);
        leader.run(Command.newBuilder()
                .setUpdateService(update("web").setRollback(UpdateServiceRequest.Rollback.PREVIOUS)));
        assertThat(labels("web")).isEqualTo(PLAIN);
    }

    @Test
    void anUnchangedMountStaysAsItIs() {
        deploy("web", PLAIN);
        deploy("worker", EDITED);
        assertThat(deploy("web", PLAIN)).isEqualTo(PLAIN);
    }

    private static String digest(String digit) {
        return "sha256:" + digit.repeat(64);
    }

    /** Returns the stored labels of the mount. */
    private Map<String, String> deploy(String name, Map<String, String> labels) {
        ServiceSpec.Builder spec = ControlFixtures.spec(name, 1);
        spec.getAnnotationsBuilder().putLabels("com.docker.stack.namespace", "shop");
        spec.getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .setSource("shop_conf")
                .setTarget("/conf")
                .getVolumeOptionsBuilder()
                .putAllLabels(labels);
        Command.Builder command = Command.newBuilder();
        if (leader.state().services().byName(name) == null) {
            command.getCreateServiceBuilder().setSpec(spec);
        } else {
            command.setUpdateService(update(name).setSpec(spec));
        }
        leader.run(command);
        return labels(name);
    }

    private UpdateServiceRequest.Builder update(String name) {
        return UpdateServiceRequest.newBuilder()
                .setServiceId(service(name).getId())
                .setServiceVersion(service(name).getMeta().getVersion());
    }

    private Map<String, String> labels(String name) {
        return service(name)
                .getSpec()
                .getTask()
                .getContainer()
                .getMounts(0)
                .getVolumeOptions()
                .getLabelsMap();
    }

    private Service service(String name) {
        return requireNonNull(leader.state().services().byName(name));
    }
}
