package io.skep.control.volume;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.wire.Mount;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The rows follow the table at the top of docs/guides/storage.md. What that table omits comes last. */
final class MountDataTest {
    @ParameterizedTest(name = "{0}: {2} {3}")
    @CsvSource(delimiter = '|', textBlock = """
            # data            | type    | source           | options                   | kind and properties
            pinned volume     | VOLUME  | db               | io.skep.volume=pinned     | Named
            pinned volume     | VOLUME  | db{{.Task.Slot}} | driver=local              | Named
            pinned volume     | VOLUME  | ''               | rw                        | Anonymous keepable
            replicated volume | VOLUME  | db               | io.skep.volume=replicated | Named
            project files     | VOLUME  | ''               | ro io.skep.files=0123     | Anonymous
            project files     | VOLUME  | ''               | io.skep.files=0123        | Anonymous
            scratch space     | VOLUME  | ''               | io.skep.volume=ephemeral  | Anonymous ephemeral keepable
            scratch space     | VOLUME  | cache            | io.skep.volume=ephemeral  | Named
            host path         | BIND    | /srv/films       | rw                        | HostBind data remembered
            host path         | BIND    | /etc/app         | rw                        | HostBind data remembered
            host path         | BIND    | /run/media/disk  | rw                        | HostBind data remembered
            host path         | BIND    | /usr/share/app   | rw                        | HostBind data
            host path         | BIND    | /srv/films       | ro                        | HostBind
            host path         | BIND    | /{{.Node.ID}}    | rw                        | HostBind
            host path         | BIND    | /srv/..          | rw                        | HostBind
            host path         | BIND    | C:/films         | rw                        | HostBind
            NFS               | VOLUME  | films            | type=nfs device=:/films   | External named
            NFS               | VOLUME  | ''               | type=nfs device=:/films   | External
            plugin            | VOLUME  | films            | driver=rclone             | External named plugin
            shared volume     | VOLUME  | db               | io.skep.volume=shared     | Named
            read-only volume  | VOLUME  | ''               | ro                        | Anonymous
            volume with quota | VOLUME  | ''               | size=1g                   | Anonymous
            bound directory   | VOLUME  | films            | o=bind device=/srv        | External directory named
            volume in memory  | VOLUME  | cache            | type=tmpfs device=tmpfs   | External named tmpfs
            socket            | BIND    | /srv/app.sock    | rw                        | HostBind system
            system file       | BIND    | /etc//localtime  | rw                        | HostBind system
            tmpfs             | TMPFS   | ''               | rw                        | InMemory
            named pipe        | NPIPE   | //./pipe/app     | rw                        | Pipe
            cluster volume    | CLUSTER | db               | rw                        | Unsupported
            """)
    void classifies(String row, Mount.Type type, String source, String options, String expected) {
        Mount.Builder mount = Mount.newBuilder().setType(type).setSource(source).setTarget("/data");
        for (String option : options.split(" ", -1)) {
            String[] pair = option.split("=", 2);
            switch (pair[0]) {
                case "ro", "rw" -> mount.setReadonly(option.equals("ro"));
                case "driver" ->
                    mount.getVolumeOptionsBuilder().getDriverConfigBuilder().setName(pair[1]);
                case "io.skep.volume", "io.skep.files" ->
                    mount.getVolumeOptionsBuilder().putLabels(pair[0], pair[1]);
                default ->
                    mount.getVolumeOptionsBuilder().getDriverConfigBuilder().putOptions(pair[0], pair[1]);
            }
        }

        assertThat(describe(MountData.of(mount.build()))).as(row).isEqualTo(expected);
    }

    private static String describe(MountData data) {
        Map<String, Boolean> properties =
                new TreeMap<>(Map.of("keepable", data.isKeepable(), "data", data.isDataBind()));
        switch (data) {
            case MountData.Anonymous volume -> properties.put("ephemeral", volume.isEphemeral());
            case MountData.HostBind host -> {
                properties.put("system", host.isSystemFile());
                properties.put("remembered", host.isRemembered());
            }
            case MountData.External external -> {
                properties.put("named", external.hasName());
                properties.put("plugin", external.usesPlugin());
                properties.put("directory", external.isNodeDirectory());
                properties.put("tmpfs", external.isTmpfs());
            }
            default -> {}
        }
        properties.values().removeIf(holds -> !holds);
        return (data.getClass().getSimpleName() + " " + String.join(" ", properties.keySet())).strip();
    }
}
