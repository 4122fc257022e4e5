package io.skep.compose.export;

import static io.skep.compose.file.TestJson.assertJson;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.TestProjects;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import io.skep.http.JsonText;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class StackComposeFileTest {
    private static final StackComposeFile.Target OAK = new StackComposeFile.Target() {
        @Override
        public String hostname() {
            return "oak";
        }

        @Override
        public String image(JsonView service) {
            return service.text("Spec", "TaskTemplate", "ContainerSpec", "Image");
        }

        @Override
        public boolean hasCompleted(JsonView service) {
            return service.text("Spec", "Name").equals("app_setup");
        }

        @Override
        public List<JsonView> mounts(JsonView service) {
            return service.list("Spec", "TaskTemplate", "ContainerSpec", "Mounts");
        }
    };

    @Test
    void theFileDeploysAsTheSameServices() throws Exception {
        StackModel stack = convert("""
                services:
                  web.front:
                    image: nginx:1.27
                    restart: unless-stopped
                    container_name: front
                    entrypoint: []
                    command: [sh, -c, 'echo $$HOME "a: b" # c']
                    environment: {HASH: "$$2y$$05\\nline", FORMAT: "{{ level }}", EMPTY: "", FLAG: "no"}
                    labels: {traefik.http.routers.web.rule: "Host(`a.example`)"}
                    user: "1000:1000"
                    working_dir: /srv
                    init: true
                    tty: true
                    read_only: true
                    extra_hosts: ["nas:192.168.1.5", "six:fd00::1"]
                    dns: [192.168.1.1]
                    ports: ["8080:80", "53:53/udp", "127.0.0.1:9000:90", "[::1]:9001:90"]
                    healthcheck: {test: curl localhost, interval: 90s, start_period: 500ms, retries: 2}
                    logging: {driver: local, options: {max-size: 1m}}
                    depends_on: {db: {condition: service_healthy, required: false}}
                    stop_grace_period: 0s
                    stop_signal: SIGQUIT
                    networks: {back: {aliases: [www, app_web-front]}, proxy: {aliases: [app_web-front]}}
                    volumes:
                      - {type: volume, source: files, target: /files, read_only: true, volume: {subpath: public}}
                      - {type: bind, source: /mnt/media, target: /media, bind: {propagation: rslave}}
                    tmpfs: ["/tmp:size=1m,mode=1777,exec"]
                  db:
                    image: postgres
                    restart: on-failure:3
                    privileged: true
                    cap_add: [NET_ADMIN]
                    cap_drop: [ALL]
                    security_opt: [apparmor=unconfined, no-new-privileges, "label=type:spc_t"]
                    devices: [/dev/dri, "/dev/ttyUSB0:/dev/zigbee:rw"]
                    deploy: {resources: {reservations: {devices: [{capabilities: [gpu], count: 2}]}}}
                    group_add: ["44"]
                    shm_size: 128m
                    ipc: host
                    sysctls: {net.core.somaxconn: 1024}
                    ulimits: {core: 0, nofile: {soft: 1024, hard: 4096}}
                    cpus: 1.5
                    mem_limit: 1g
                    memswap_limit: 2g
                    pids_limit: 99
                    networks: {back: {aliases: [app_db], ipv4_address: 172.30.0.9}}
                    volumes: ["share:/share"]
                  agent: {image: agent, restart: "no", network_mode: host, pid: host, scale: 2}
                  side: {image: agent, restart: always, network_mode: "service:db"}
                networks:
                  back: {internal: true, ipam: {config: [{subnet: 172.30.0.0/24}]}}
                  proxy: {external: true}
                volumes:
                  files: {external: true}
                  share: {driver: local, driver_opts: {type: nfs, device: ":/export"}}
                """);
        StackComposeFile file = export(stack);
        StackModel again = convert(file.yaml());

        assertThat(file.warnings()).isEmpty();
        assertThat(services(again)).containsExactlyInAnyOrderElementsOf(services(stack));
        assertThat(networks(again)).isEqualTo(networks(stack));
    }

    @Test
    void composeCreatesNoEmptyVolume() throws Exception {
        StackComposeFile file = export(convert("""
                services: {db: {image: postgres, volumes: ["data:/a", "other:/b"]}}
                volumes: {data: {}, other: {name: data}}
                """));

        assertJson(
                new JsonView(file.document()).at("volumes"),
                "{data: {name: app_data, external: true}, data-2: {name: data, external: true}}");
    }

    @Test
    void namesWhatOneHostCannotDo() throws Exception {
        StackComposeFile file = export(convert("""
                services:
                  dump: {image: postgres, deploy: {labels: {io.skep.schedule: "@daily"}}}
                  setup: {image: nginx}
                  web:
                    image: nginx
                    hostname: "{{.Node.Hostname}}"
                    ports: ["80:80"]
                    deploy: {replicas: 3, labels: {io.skep.proxy.host: a.example, io.skep.depends-on: shared_db}}
                """));

        JsonView services = new JsonView(file.document()).at("services");
        assertThat(services.strings("dump", "profiles")).containsExactly("jobs");
        assertThat(services.text("setup", "restart")).isEqualTo("on-failure");
        assertJson(services.at("web"), """
                {image: nginx, hostname: oak, restart: unless-stopped, ports: ["80:80"], \
                networks: {default: {aliases: [app_web]}}}""");
        assertThat(file.warnings())
                .satisfiesExactly(
                        warning -> assertThat(warning).contains("docker compose run --rm dump"),
                        warning -> assertThat(warning).contains("web no longer waits for shared_db"),
                        warning -> assertThat(warning).contains("web gets one container instead of 3"),
                        warning -> assertThat(warning).contains("web is no longer served at a.example"));
    }

    private static StackModel convert(String yaml) throws Exception {
        Diagnostics diagnostics = new Diagnostics();
        return StackConverter.convert(TestProjects.load(yaml, diagnostics), RelativeBinds.SHIP, diagnostics);
    }

    private static StackComposeFile export(StackModel stack) throws IOException {
        return StackComposeFile.of("app", services(stack), networks(stack), OAK);
    }

    private static List<JsonView> services(StackModel stack) throws IOException {
        return json(stack.services().stream()
                .map(service -> Map.of("Spec", service.spec()))
                .toList());
    }

    private static List<JsonView> networks(StackModel stack) throws IOException {
        return json(stack.networks().stream().map(StackModel.Network::spec).toList());
    }

    private static List<JsonView> json(List<?> objects) throws IOException {
        return JsonView.read(JsonText.compact(objects).getBytes(UTF_8)).list();
    }
}
