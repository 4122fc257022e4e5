package io.skep.compose.spec;

import static io.skep.compose.file.TestJson.assertJson;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Maps volumes, absolute bind mounts and tmpfs mounts. ShippedMountsTest covers relative sources. */
class MountConverterTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            volumes: [/data] | [{Type: volume, Target: /data}]
            volumes: ["/srv:/data:ro"] | [{Type: bind, Source: /srv, Target: /data, ReadOnly: true}]
            volumes: ["/srv:/data:rw,z,cached"] | [{Type: bind, Source: /srv, Target: /data}]
            volumes: ["/srv:/data:rslave"] \
                | [{Type: bind, Source: /srv, Target: /data, BindOptions: {Propagation: rslave}}]
            volumes: ["data:/data:nocopy"] \
                | [{Type: volume, Source: data, Target: /data, VolumeOptions: {NoCopy: true}}]
            volumes: [{type: volume, source: data, target: /data, volume: {subpath: a/b}}] \
                | [{Type: volume, Source: data, Target: /data, VolumeOptions: {Subpath: a/b}}]
            volumes: [{type: tmpfs, target: /run, tmpfs: {size: 1m, mode: 01777}}] \
                | [{Type: tmpfs, Target: /run, TmpfsOptions: {SizeBytes: 1048576, Mode: 1023}}]
            tmpfs: /run | [{Type: tmpfs, Target: /run}]
            tmpfs: ["/run:ro,size=64k,mode=755"] \
                | [{Type: tmpfs, Target: /run, ReadOnly: true, TmpfsOptions: {SizeBytes: 65536, Mode: 493}}]
            tmpfs: ["/run:rw,exec,uid=33"] \
                | [{Type: tmpfs, Target: /run, TmpfsOptions: {Options: [[exec], [uid, "33"]]}}]
            """)
    void mounts(String keys, String expected) throws Exception {
        assertJson(
                Conversion.service(keys, "volumes: {data: {external: true}}")
                        .at("TaskTemplate", "ContainerSpec", "Mounts"),
                expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            create_host_path: true | {CreateMountpoint: true}
            create_host_path: false | {}
            recursive: enabled | {}
            recursive: disabled | {NonRecursive: true}
            recursive: writable | {ReadOnlyNonRecursive: true}
            recursive: readonly | {ReadOnlyForceRecursive: true}
            """)
    void bindOptions(String keys, String expected) throws Exception {
        JsonView mount = Conversion.service(
                        "volumes: [{type: bind, source: /srv, target: /data, bind: {" + keys + "}}]")
                .list("TaskTemplate", "ContainerSpec", "Mounts")
                .getFirst();

        assertJson(mount.at("BindOptions"), expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            null | app_data | {Labels: {com.docker.stack.namespace: app}}
            {name: other, labels: {a: b}} | other | {Labels: {a: b, com.docker.stack.namespace: app}}
            {external: true, name: other} | other | {}
            {external: {name: other}} | other | {}
            {driver: local, driver_opts: {type: nfs}} | app_data \
                | {Labels: {com.docker.stack.namespace: app}, DriverConfig: {Name: local, Options: {type: nfs}}}
            """)
    void namedVolumes(String declaration, String source, String options) throws Exception {
        JsonView mount = Conversion.service("volumes: ['data:/data']", "volumes: {data: " + declaration + "}")
                .list("TaskTemplate", "ContainerSpec", "Mounts")
                .getFirst();

        assertThat(mount.text("Source")).isEqualTo(source);
        assertJson(mount.at("VolumeOptions"), options);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            volumes: ["data:/data"] | volumes.source \
                | "data" is not declared; add it under the top-level key volumes
            volumes: [{type: bind, target: /data}] | volumes.source | the key is missing or empty
            volumes: [{type: volume}] | volumes.target | the key is missing or empty
            volumes: [{type: tmpfs, target: run}] | volumes.target \
                | invalid value "run": expected an absolute path
            volumes: [{type: cluster, source: a, target: /a}] | volumes.type \
                | services cannot have mounts of type cluster; use volume, bind or tmpfs
            """)
    void errors(String keys, String key, String message) throws Exception {
        Conversion.assertError(keys, "", "services.web." + key, message);
    }
}
