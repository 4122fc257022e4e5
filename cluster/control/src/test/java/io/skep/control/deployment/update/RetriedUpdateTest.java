package io.skep.control.deployment.update;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.FollowedStack;
import io.skep.wire.GitDeployment;
import io.skep.wire.NotificationChannel;
import io.skep.wire.StackUpdate;
import java.time.Instant;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** An update ends while deployment 7 of its followed stack runs. */
class RetriedUpdateTest {
    @ParameterizedTest
    @CsvSource({
        "git-7, ABORTED, '', 0",
        "git-7, ABORTED, the database exits, 1",
        "git-7, ROLLED_BACK, '', 1",
        "other, ABORTED, '', 1"
    })
    void onlyAFailureThatIsRetriedSendsNoNotification(
            String key, StackUpdate.Phase outcome, String restartError, int notifications) {
        Transaction transaction = new Transaction(ClusterState.empty(), Instant.EPOCH);
        transaction.put(
                Kind.NOTIFICATION_CHANNEL,
                NotificationChannel.newBuilder().setId("phone").build());
        transaction.put(
                Kind.FOLLOWED_STACK,
                FollowedStack.newBuilder()
                        .setId("shop")
                        .addDeployments(GitDeployment.newBuilder().setId(7))
                        .build());
        StackUpdate.Builder update = StackUpdate.newBuilder()
                .setId("update")
                .setStack("shop")
                .setError("failed to pull web:2")
                .setRestartError(restartError);
        update.getRequestBuilder().setKey(key);

        UpdateRecords.finish(transaction, Instant.EPOCH, update, outcome);

        assertThat(transaction.commit().notificationChannels().values())
                .extracting(NotificationChannel::getOutboxCount)
                .containsExactly(notifications);
    }
}
