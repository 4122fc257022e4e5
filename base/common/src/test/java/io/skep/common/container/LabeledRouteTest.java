package io.skep.common.container;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class LabeledRouteTest {
    @Test
    void readsTheHttpRoutersOfTraefik() {
        assertThat(routes(Map.of(
                        "traefik.http.routers.a.rule", "Host(`a.test`) && PathPrefix(`/wiki`) && !Path(`/wiki/admin`)",
                        "traefik.http.routers.b.rule", "Host(`b.test`) || Host(`c.test`)",
                        "traefik.http.routers.b.tls.certresolver", "acme",
                        "traefik.http.routers.d.rule", "Host(`d.test`)",
                        "traefik.http.routers.d.entryPoints", "websecure",
                        "traefik.http.routers.e.rule", "HostRegexp(`.+`)",
                        "traefik.tcp.routers.f.rule", "HostSNI(`f.test`)")))
                .containsExactly("http://a.test/wiki", "https://b.test/", "https://c.test/", "https://d.test/");
    }

    @Test
    void leavesOutAContainerThatTraefikIgnores() {
        assertThat(routes(Map.of("traefik.http.routers.a.rule", "Host(`a.test`)", "traefik.enable", "false")))
                .isEmpty();
    }

    @Test
    void readsTheSitesOfCaddyAndTheVariablesOfNginxProxy() {
        assertThat(routes(Map.of("caddy", "a.test, http://b.test:80 *.c.test :8080", "caddy_1", "d.test/api/*")))
                .containsExactly("https://a.test/", "http://b.test/", "https://d.test/api/");
        assertThat(routes(Map.of(), "VIRTUAL_HOST=a.test,b.test", "VIRTUAL_PATH=/app/"))
                .containsExactly("http://a.test/app/", "http://b.test/app/");
    }

    @Test
    void leavesOutWhatWouldChangeARequest() {
        assertThat(routes(Map.of("traefik.http.routers.a.rule", "Host(`a.test`) && Path(`/a HTTP/1.1\r\nX: y`)")))
                .isEmpty();
    }

    private static List<String> routes(Map<String, String> labels, String... variables) {
        return LabeledRoute.of(labels, List.of(variables)).stream()
                .map(route -> (route.needsTls() ? "https://" : "http://") + route.host() + route.path())
                .toList();
    }
}
