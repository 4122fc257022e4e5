package io.skep.compose.export;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.stack.StackFiles;
import io.skep.common.json.JsonView;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeSource;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.MemoryProjectFiles;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import io.skep.http.JsonText;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

class StackExporterTest {
    private static final String PROFILE = "{\"defaultAction\": \"SCMP_ACT_LOG\"}";
    private static final String EVERYTHING = """
            services:
              web:
                image: nginx:1.29
                entrypoint: [/entry]
                command: [sh, -c, 'echo $$HOME "yes: no"', ""]
                environment: {EMPTY: "", FLAG: "true", PRICE: $$5, SLOT: "{{.Task.Slot}}", TEXT: "a\\nb\\u202e"}
                ports: ["8080:80", "53:53/udp", "9000", {target: 22, published: 2222, mode: host}]
                volumes:
                  - data:/data
                  - media:/media:ro
                  - /srv/www:/www:ro
                  - /anonymous
                  - {type: volume, source: nfs, target: /nfs, volume: {nocopy: true, subpath: a}}
                  - {type: bind, source: /mnt, target: /mnt, bind: {propagation: rslave, create_host_path: true}}
                  - {type: tmpfs, target: /tmp, tmpfs: {size: 64M, mode: 01777}}
                secrets: [key, {source: tls, target: tls.pem, uid: "33", mode: 0400}]
                configs: [{source: site, target: /etc/site.conf}]
                networks: {back: {aliases: [www]}, proxy: {}}
                hostname: web
                user: "33:33"
                working_dir: /www
                init: false
                read_only: true
                stop_signal: SIGQUIT
                stop_grace_period: 0s
                extra_hosts: ["nas:10.0.0.9"]
                dns: [10.0.0.1]
                cap_add: [NET_ADMIN]
                cap_drop: [MKNOD]
                security_opt: [no-new-privileges, "label=type:web_t", seccomp=./seccomp-web.json]
                memswap_limit: 2G
                mem_swappiness: 0
                sysctls: {net.core.somaxconn: 1024}
                ulimits: {nofile: {soft: 0, hard: 2048}}
                shm_size: 128M
                healthcheck: {test: curl localhost, interval: 1m30s, timeout: 500ms, retries: 3}
                logging: {driver: json-file, options: {max-size: 10m}}
                labels: {team: shop}
                depends_on: [agent]
                deploy:
                  replicas: 0
                  labels: {traefik.enable: "true"}
                  placement: {constraints: [node.role==worker], preferences: [{spread: node.labels.rack}], max_replicas_per_node: 2}
                  resources: {limits: {cpus: "0.25", memory: 1536M, pids: 100}, reservations: {memory: 1000000001}}
                  restart_policy: {condition: on-failure, delay: 0s, max_attempts: 3, window: 2m}
                  update_config: {parallelism: 0, order: start-first, failure_action: rollback, max_failure_ratio: 0.5}
                  rollback_config: {delay: 5s}
              agent:
                image: agent
                network_mode: host
                deploy: {mode: global, endpoint_mode: dnsrr}
              report:
                image: report
                deploy: {mode: replicated-job, replicas: 2, labels: {io.skep.schedule: "@daily"}}
            networks:
              back: {internal: true, driver_opts: {encrypted: ""}}
              proxy: {external: true}
            volumes:
              data: {labels: {io.skep.volume: pinned}}
              media: {external: true}
              nfs: {name: films, driver: local, driver_opts: {type: nfs, device: ":/films"}}
            secrets:
              key: {file: ./key.txt}
              tls: {external: true, name: wildcard}
            configs:
              site: {content: listen 80}
            """;

    private static StackModel convert(String yaml) throws IOException {
        Diagnostics diagnostics = new Diagnostics();
        ComposeInput input = new ComposeInput(
                "shop",
                List.of(new ComposeSource("compose.yaml", yaml.getBytes(UTF_8))),
                new MemoryProjectFiles(
                        Map.of("key.txt", "hunter2".getBytes(UTF_8), "seccomp-web.json", PROFILE.getBytes(UTF_8))),
                List.of(),
                Map.of(),
                Set.of(),
                Set.of());
        return StackConverter.convert(ComposeLoader.load(input, diagnostics), RelativeBinds.CONFIG, diagnostics);
    }

    private static JsonView json(Object value) throws IOException {
        return JsonView.read(JsonText.compact(value).getBytes(UTF_8));
    }

    private static String export(String name, StackModel stack) throws IOException {
        return files(name, stack).files().getFirst().content().toStringUtf8();
    }

    private static StackFiles files(String name, StackModel stack) throws IOException {
        return StackExporter.export(
                name,
                json(stack.services().stream()
                                .map(service -> Map.of("Spec", service.spec()))
                                .toList())
                        .list(),
                json(stack.networks().stream().map(StackModel.Network::spec).toList())
                        .list());
    }

    private static Map<String, Map<String, Object>> specs(StackModel stack) {
        return stack.services().stream().collect(Collectors.toMap(StackModel.Service::name, StackModel.Service::spec));
    }

    @Test
    void exportedFileGivesTheSameSpecs() throws IOException {
        StackModel original = convert(EVERYTHING);
        StackModel exported = convert(export("shop", original));

        for (String service : specs(original).keySet()) {
            assertThat(json(specs(exported)).at(service))
                    .isEqualTo(json(specs(original)).at(service));
        }
        assertThat(exported.networks().stream().map(StackModel.Network::spec))
                .containsExactlyElementsOf(original.networks().stream()
                        .map(StackModel.Network::spec)
                        .toList());
        StackFiles.File profile = files("shop", original).files().getLast();
        assertThat(profile.path()).isEqualTo("seccomp-web.json");
        assertThat(profile.content().toStringUtf8()).isEqualTo(PROFILE);
        assertThat(exported.data()).hasSize(3).allMatch(StackModel.Data::external);
    }

    @Test
    void simpleFileStaysSimple() throws IOException {
        String yaml = """
                services:
                  web:
                    image: nginx:1.29
                    ports:
                      - "8080:80"
                    volumes:
                      - data:/data
                    deploy:
                      replicas: 2
                volumes:
                  data: {}
                """;
        assertThat(export("shop", convert(yaml))).isEqualTo(yaml);
    }

    @Test
    void credentialsMoveToTheVariables() throws IOException {
        StackModel stack = convert("""
                services:
                  a: {image: app, environment: {PASSWORD: "one $$1", TITLE: Shop}}
                  b: {image: app, environment: {PASSWORD: two}}
                """);

        assertThat(export("shop", stack))
                .contains("${PASSWORD}", "${PASSWORD_2}", "Shop")
                .doesNotContain("one", "two");
        assertThat(files("shop", stack).files().getLast().content().toStringUtf8())
                .isEqualTo("PASSWORD=\"one \\$1\"\nPASSWORD_2=two\n");
    }
}
