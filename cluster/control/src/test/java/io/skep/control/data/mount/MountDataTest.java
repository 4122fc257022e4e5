package io.skep.control.data.mount;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.ControlFixtures;
import io.skep.control.data.volume.MountStorage;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Annotations;
import io.skep.wire.Mount;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The rows follow the table at the top of docs/guides/storage.md. */
final class MountDataTest {
    private static final String TABLE = """
            # row of the manual | type    | source           | options                   | kind and properties
            pinned volume       | VOLUME  | db               | record=PINNED             | Named PINNED lasts
            pinned volume       | VOLUME  | db{{.Task.Slot}} | record=PINNED             | Named PINNED lasts
            pinned volume       | VOLUME  | ''               | record=PINNED keep        | Anonymous PINNED lasts
            pinned volume       | VOLUME  | db               | record=PINNED off         | Named PINNED lasts uncopied
            replicated volume   | VOLUME  | db               | record=PINNED replicated  | Named PINNED lasts
            not pinned          | VOLUME  | db               | driver=local              | Named LOCAL lasts
            not pinned          | VOLUME  | db               | ro                        | Named LOCAL
            not pinned          | VOLUME  | ''               | rw                        | Anonymous LOCAL
            not pinned          | VOLUME  | ''               | size=1g keep              | Anonymous LOCAL
            project files       | VOLUME  | ''               | ro files keep             | Anonymous
            project files       | VOLUME  | ''               | files keep                | Anonymous LOCAL
            scratch space       | VOLUME  | ''               | ephemeral keep            | Anonymous disposable uncopied
            scratch space       | VOLUME  | cache            | ephemeral                 | Named disposable lasts uncopied
            scratch space       | VOLUME  | ''               | disposable                | Anonymous disposable uncopied
            used in place       | BIND    | /srv/shop/data   | record=PINNED data        | HostPath PINNED lasts remembered
            host path           | BIND    | /srv/films       | rw                        | HostPath HOST lasts remembered
            host path           | BIND    | /srv/films       | record=PINNED backup      | HostPath PINNED lasts remembered
            host path           | BIND    | /srv/films       | off                       | HostPath HOST lasts remembered uncopied
            host path           | BIND    | /srv/cache       | disposable                | HostPath HOST disposable lasts remembered uncopied
            host path           | BIND    | /etc/app         | rw                        | HostPath HOST lasts remembered
            host path           | BIND    | /run/media/disk  | rw                        | HostPath HOST lasts remembered
            host path           | VOLUME  | films            | o=bind device=/srv        | HostPath HOST lasts remembered
            host path           | VOLUME  | ''               | o=rw,rbind device=/srv    | HostPath HOST lasts remembered
            host path           | BIND    | /var/lib/docker  | rw                        | HostPath HOST lasts
            host path           | BIND    | /{{.Node.ID}}    | rw                        | HostPath HOST lasts
            host path           | BIND    | /srv/..          | rw                        | HostPath HOST lasts
            host path           | BIND    | C:/films         | rw                        | HostPath HOST lasts
            host path           | BIND    | /srv/films       | ro                        | HostPath
            NFS                 | VOLUME  | films            | type=nfs device=:/films   | External REMOTE lasts
            NFS                 | VOLUME  | ''               | o=addr=binder device=:/a  | External REMOTE lasts
            plugin              | VOLUME  | films            | driver=rclone             | External REMOTE lasts
            plugin              | CLUSTER | db               | rw                        | External REMOTE lasts
            shared volume       | VOLUME  | db               | record=SHARED shared      | Named SHARED lasts
            tmpfs               | TMPFS   | ''               | rw                        | InMemory
            tmpfs               | VOLUME  | cache            | type=tmpfs device=tmpfs   | InMemory
            socket              | BIND    | /srv/app.sock    | rw                        | SystemFile
            socket              | BIND    | /etc//localtime  | rw                        | SystemFile
            socket              | VOLUME  | devices          | o=bind device=/dev        | SystemFile
            socket              | NPIPE   | //./pipe/app     | rw                        | SystemFile
            """;

    @Test
    void coversEachRowOfTheManual() throws IOException {
        List<String> tested = TABLE.lines()
                .skip(1)
                .map(line -> line.substring(0, line.indexOf('|')).strip())
                .toList();
        List<String> documented = Files.readAllLines(Path.of("../../docs/guides/storage.md")).stream()
                .dropWhile(line -> !line.startsWith("|---"))
                .skip(1)
                .takeWhile(line -> line.startsWith("|"))
                .map(line -> line.substring(1, line.indexOf('|', 1)))
                .toList();
        assertThat(documented).allMatch(row -> tested.stream().anyMatch(row::contains));
        assertThat(tested).allMatch(name -> documented.stream().anyMatch(row -> row.contains(name)));
    }

    @ParameterizedTest(name = "{0}: {2} {3}")
    @CsvSource(delimiter = '|', textBlock = TABLE)
    void classifies(String row, Mount.Type type, String source, String options, String expected) {
        ServiceSpec.Builder spec = ControlFixtures.spec("db", 1);
        Annotations.Builder labels = spec.getAnnotationsBuilder();
        Mount.Builder mount = spec.getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(type)
                .setSource(source)
                .setTarget("/data");
        VolumeRecord.Kind recorded = null;
        for (String option : options.split(" ", -1)) {
            String[] pair = option.split("=", 2);
            switch (pair[0]) {
                case "ro", "rw" -> mount.setReadonly(option.equals("ro"));
                case "record" -> recorded = VolumeRecord.Kind.valueOf(pair[1]);
                case "keep" -> labels.putLabels("io.skep.volumes", "keep");
                case "off" -> labels.putLabels("io.skep.backup", "off");
                case "backup" -> labels.putLabels("io.skep.backup.mounts", "/data");
                case "data" -> labels.putLabels("io.skep.data.mounts", "/data");
                case "disposable" -> labels.putLabels("io.skep.backup.disposable", "/data/");
                case "files" -> mount.getVolumeOptionsBuilder().putLabels("io.skep.files", "0123");
                case "ephemeral", "replicated", "shared" ->
                    mount.getVolumeOptionsBuilder().putLabels("io.skep.volume", option);
                case "driver" ->
                    mount.getVolumeOptionsBuilder().getDriverConfigBuilder().setName(pair[1]);
                default ->
                    mount.getVolumeOptionsBuilder().getDriverConfigBuilder().putOptions(pair[0], pair[1]);
            }
        }
        assertThat(describe(spec.build(), recorded)).as(row).isEqualTo(expected);
    }

    private static String describe(ServiceSpec spec, VolumeRecord.@Nullable Kind recorded) {
        Task task = Task.newBuilder()
                .setSlot(1)
                .setSpec(spec.getTask())
                .setServiceAnnotations(spec.getAnnotations())
                .build();
        Transaction transaction = new Transaction(ClusterState.empty(), Instant.EPOCH);
        if (recorded != null) {
            NamedMount named = NamedMount.of(task).getFirst();
            transaction.put(
                    Kind.VOLUME,
                    VolumeRecord.newBuilder()
                            .setName(named.name())
                            .setHostPath(named.hostPath())
                            .setKind(recorded)
                            .build());
        }
        MountData data = MountData.of(task).getFirst();
        MountStorage storage = MountStorage.of(transaction.state(), task, data);
        return data.getClass().getSimpleName()
                + (storage == null ? "" : " " + storage.kind())
                + (data.isDisposable(spec.getAnnotations()) ? " disposable" : "")
                + (data.outlivesTask(spec) ? " lasts" : "")
                + (data instanceof MountData.HostPath host && host.isRemembered() ? " remembered" : "")
                + (data.needsNoCopy(spec.getAnnotations()) ? " uncopied" : "");
    }
}
