package io.skep.e2e.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.ProvisionedLab;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** Tests {@code proxy} in {@code cluster.yaml} on a host without HAProxy. */
@Tag("privileged")
@EnabledIfSystemProperty(
        named = "skep.proxy.faults",
        matches = "true",
        disabledReason = "bin/test --long proxy-faults runs it")
final class ProxyApplyFaultsTest {
    @Test
    void applyInstallsStartsAndStopsTheProxy() throws IOException {
        try (DebianLab lab = new DebianLab("proxya")) {
            DebianHost host = lab.addBare(1).getFirst();
            moveHaproxyToARepository(host);
            ProvisionedLab cluster = new ProvisionedLab(lab);
            String entry = "address: " + host.name() + ", role: manager";
            String packages = "--package " + DebianLab.packages();

            cluster.write("""
                    lan-domain: home
                    proxy:
                      lan-subnets: [10.8.0.0/24]
                      acme: {directory: 'https://localhost/acme'}
                      outside-port: 8443
                      tunnel: {port: 8480, sources: [127.0.0.1], client-address: X-Real-IP}
                      routes:
                        NAS.home/: http://127.0.0.1:5000
                        old.home: {redirect: 'https://a.home', access: public, options: [hsts]}""", entry);
            assertThat(cluster.apply(0, packages)).contains("haproxy", "start the HTTPS proxy");
            assertThat(host.shell("systemctl is-enabled haproxy").out()).contains("masked");
            assertThat(host.shell("systemctl is-active haproxy").out()).contains("inactive");
            cluster.docker(
                    "service create -d --no-resolve-image --replicas 0 -l io.skep.proxy.host=a.home -l io.skep.proxy.port=80 bb:1");
            Await.untilPrints(
                    () -> host.shell("curl -skm 10 --connect-to ::" + host.address() + ": https://a.home"),
                    "the service is down");
            assertThat(host.shell("curl -sim 10 -HHost:old.home -HX-Real-IP:192.0.2.1 127.0.0.1:8480/x")
                            .expect())
                    .contains("location: https://a.home/x", "strict-transport-security");
            assertThat(cluster.run(0, "skep cluster plan " + packages))
                    .containsIgnoringCase("no changes")
                    .doesNotContain("in use");

            cluster.write("lan-domain: home\nproxy: false", entry);
            cluster.apply(0, packages);
            assertThat(host.shell("ss -Hltn sport = :443").expect()).isEmpty();

            cluster.run(0, "skep cluster reset --yes");
            assertThat(host.shell("systemctl is-enabled haproxy").out()).contains("disabled");
        }
    }

    private static void moveHaproxyToARepository(DebianHost host) {
        Shell.run("env", "-C", host.directory().toString(), "apt-get", "download", "haproxy")
                .expect();
        host.shell("""
                dpkg --purge haproxy
                install -D -m 644 haproxy_*.deb /srv/apt/haproxy.deb
                cd /srv/apt
                { dpkg-deb --field haproxy.deb; stat --printf 'Filename: ./%n\\nSize: %s\\n' haproxy.deb; } >Packages
                echo "SHA256: $(sha256sum haproxy.deb | cut -c -64)" >>Packages
                echo 'deb [trusted=yes] file:/srv/apt ./' >/etc/apt/sources.list
                """).expect();
    }
}
