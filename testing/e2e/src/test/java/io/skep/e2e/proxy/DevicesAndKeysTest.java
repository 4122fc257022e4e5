package io.skep.e2e.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.SocketApi;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.PostgresFiles;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** An old device behind the proxy, as each role sees it, and PostgreSQL with one of the proxy's keys. */
class DevicesAndKeysTest {
    private static final String DATABASE = """
            echo 'postgres:x:70:70::/:/bin/sh' >>/etc/passwd
            mkdir /data; chown 70:70 /data
            su postgres -c 'initdb --no-sync --auth=trust --wal-segsize=1 /data'
            exec su postgres -c "exec postgres -D /data -c unix_socket_directories= -c listen_addresses=127.0.0.1 -c ssl=on \
            -c ssl_cert_file=/run/tls/db.home/fullchain.pem -c ssl_key_file=/run/tls/db.home/privkey.pem"
            """;

    private final Lab lab = new Lab("devkeys");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void devicesAndPostgresWork() throws Exception {
        ProxyLab cluster = new ProxyLab(lab, 1);
        Shell.run(
                        "openssl",
                        "req",
                        "-x509",
                        "-newkey",
                        "rsa:2048",
                        "-nodes",
                        "-subj",
                        "/CN=db.home",
                        "-addext",
                        "subjectAltName=DNS:db.home",
                        "-out",
                        file("own.crt"),
                        "-keyout",
                        file("own.key"))
                .expect();
        postgresAcceptsItsKey(cluster.manager());
        LabHost host = lab.add(9);
        Process device = new ProcessBuilder(
                        "nsenter",
                        "--net=/run/netns/" + host.name(),
                        "openssl",
                        "s_server",
                        "-www",
                        "-accept",
                        "443",
                        "-tls1",
                        "-cipher",
                        "DEFAULT:@SECLEVEL=0",
                        "-cert",
                        file("own.crt"),
                        "-key",
                        file("own.key"))
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .start();
        try {
            Await.untilPrints(() -> host.exec("ss", "-ltn"), ":443");
            anOldDeviceGetsItsSetting(cluster, host.address());
        } finally {
            device.destroyForcibly().waitFor();
        }
    }

    private void postgresAcceptsItsKey(LabHost manager) throws IOException {
        manager.load(lab.image("postgres:1", PostgresFiles.list()));
        manager.docker(
                        "service",
                        "create",
                        "-d",
                        "--no-resolve-image",
                        "--name=shop_db",
                        "--label=com.docker.stack.namespace=shop",
                        "--label=io.skep.tls.names=db.home",
                        "--label=io.skep.tls.trust=true",
                        "--label=io.skep.tls.signal=HUP",
                        "--publish=5432:5432",
                        "--env=SCRIPT=" + DATABASE,
                        "postgres:1",
                        "sh",
                        "-c",
                        "eval \"$SCRIPT\"")
                .expect();
        Await.untilPrints(() -> query(manager, "/run/tls/ca/root.pem"), "TLSv1.3");

        Files.writeString(
                Path.of(file("own.pem")),
                Files.readString(Path.of(file("own.crt"))) + Files.readString(Path.of(file("own.key"))));
        manager.docker("cp", file("own.crt"), container(manager) + ":/own.crt").expect();
        manager.docker(
                        "secret",
                        "create",
                        "--label=io.skep.proxy.certificate=db.home",
                        "--label=com.docker.stack.namespace=shop",
                        "shop_tls",
                        file("own.pem"))
                .expect();
        Await.untilPrints(() -> query(manager, "/own.crt"), "TLSv1.3");
    }

    private static Shell.Result query(LabHost manager, String root) {
        return manager.docker(
                "exec",
                container(manager),
                "psql",
                "user=postgres host=db.home hostaddr=127.0.0.1 sslmode=verify-full sslrootcert=" + root,
                "-Atc",
                "select version from pg_stat_ssl");
    }

    private static String container(LabHost manager) {
        return manager.docker("ps", "-q", "-fname=shop_db").expect().strip();
    }

    private void anOldDeviceGetsItsSetting(ProxyLab cluster, String address) throws IOException {
        LabHost manager = cluster.manager();
        manager.skep("proxy", "route", "add", "old.home", "https://" + address, "--tls", file("own.crt"))
                .expect();
        assertThat(Await.untilPrints(() -> manager.skep("proxy", "status"), "--tls-legacy"))
                .containsPattern("shop_db +port 5432/tcp +anyone who can reach a node")
                .containsPattern(address + " +https://old.home +anyone on the LAN");
        cluster.awaitResponse(manager.address(), "https://old.home", "no TLS connection");
        assertThat(manager.skep("why", "old.home").expect()).contains("but requests fail", "--tls-legacy");

        manager.skep("access", "grant", "socket:otto", "operator", "--stack=shop")
                .expect();
        manager.skep("access", "grant", "socket:vera", "viewer").expect();
        assertThat(get(manager, "vera", "/skep/proxy")).contains(address, "--tls-legacy");
        assertThat(get(manager, "otto", "/skep/proxy")).contains("port 5432/tcp");
        for (String path : List.of(
                "/skep/proxy",
                "/skep/status",
                "/skep/conditions",
                "/skep/verdicts",
                "/skep/why/shop_db",
                "/skep/usage/history?kind=route&range=1h",
                "/nodes",
                "/info",
                "/events?since=1&until=" + Instant.now().getEpochSecond())) {
            assertThat(get(manager, "otto", path)).as(path).doesNotContain(address, "old.home");
        }

        manager.skep(
                        "proxy",
                        "route",
                        "add",
                        "old.home",
                        "https://" + address,
                        "--tls",
                        file("own.crt"),
                        "--tls-legacy",
                        "--host-header",
                        address)
                .expect();
        cluster.awaitResponse(manager.address(), "https://old.home", "Protocol  : TLSv1\n");
        Await.until(
                "the condition has ended",
                Duration.ofMinutes(1),
                () -> !manager.skep("proxy", "status").expect().contains("--tls-legacy"),
                () -> manager.skep("proxy", "status").out());
    }

    private static String get(LabHost manager, String user, String path) throws IOException {
        SocketApi.Response response = new SocketApi(
                        manager.directory().resolve("data/sockets/" + user + "/docker.sock"))
                .send("GET", path, "", Shell.COMMAND_TIMEOUT);
        assertThat(response.status()).as(path).isEqualTo(200);
        return response.body();
    }

    private String file(String name) {
        return lab.state().resolve(name).toString();
    }
}
