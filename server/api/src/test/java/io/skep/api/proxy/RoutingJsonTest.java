package io.skep.api.proxy;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.http.JsonOut;
import io.skep.wire.ProxyRoute;
import io.skep.wire.RouteLogin;
import org.junit.jupiter.api.Test;

final class RoutingJsonTest {
    @Test
    void showsThatARouteHasALogin() {
        ProxyRoute.Builder route = ProxyRoute.newBuilder();
        route.getOptionsBuilder().setSticky(true).setLogin(RouteLogin.getDefaultInstance());
        assertThat(JsonOut.object(out -> RoutingJson.write(out, route.build())))
                .asString(UTF_8)
                .contains("\"Options\":[\"login\",\"sticky\"]");
    }
}
