package io.skep.control.network.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.ControlFixtures;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

final class MovingPathsTest {
    private static final ProxyRoute START =
            ProxyRoute.newBuilder().setHost("a.home").setServiceId("web").build();

    @Test
    void aPathIsHeldUntilItsNextServiceHasIt() {
        ServiceSpec.Builder admin = ControlFixtures.spec("shop_admin", 1);
        admin.getAnnotationsBuilder()
                .putLabels("io.skep.proxy.host", "a.home")
                .putLabels("io.skep.proxy.path", "/admin");
        StackUpdate.Builder update = StackUpdate.newBuilder().setId("update").setStack("shop");
        update.addPreviousBuilder()
                .getSpecBuilder()
                .getProxyBuilder()
                .addHosts("a.home")
                .setPath("/admin");
        update.getRequestBuilder().addServices(admin);
        ProxyRoute own = START.toBuilder().setPath("/admin").build();

        assertThat(routes(update, START))
                .containsExactly(own.toBuilder().setMaintenance(true).build(), START);
        assertThat(routes(update, own, START)).containsExactly(own, START);
        assertThat(routes(update.addApplied("shop_admin"), START)).containsExactly(START);
    }

    private static List<ProxyRoute> routes(StackUpdate.Builder update, ProxyRoute... served) {
        Transaction transaction = new Transaction(ControlFixtures.world().state(), Instant.EPOCH);
        transaction.put(Kind.STACK_UPDATE, update.build());
        return MovingPaths.addTo(transaction.state(), List.of(served));
    }
}
