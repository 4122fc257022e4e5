package io.skep.cli.stack;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.stack.DeploymentHistory;
import io.skep.apitypes.stack.StackDeployment;
import io.skep.common.json.JsonView;
import java.io.IOException;
import org.junit.jupiter.api.Test;

/** Deployment 5 has deleted rows, and deployment 6 is its revert. */
final class StackHistoryTextTest {
    private static final String HISTORY = """
            {'Current': 6, 'Deployments': [
              {'ID': 'f', 'Number': 6, 'StartedAt': '2027-01-04T10:00:00Z', 'Origin': 'commit 6', 'Finished': true,
               'Phase': 'succeeded', 'Changes': ['app: image a:5 -> a:4'], 'Notes': ['made\\u001b room']},
              {'ID': 'e', 'Number': 5, 'StartedAt': '2027-01-04T09:00:00Z', 'Origin': 'commit 5', 'Finished': true,
               'Phase': 'succeeded', 'Changes': ['app: image a:4 -> a:5'], 'CanReturn': true},
              {'ID': 'd', 'Number': 4, 'StartedAt': '2027-01-03T09:00:00Z', 'User': 'anna', 'Finished': true,
               'Phase': 'succeeded', 'Services': ['shop_app'], 'CanReturn': true},
              {'ID': 'c', 'Number': 3, 'StartedAt': '2027-01-02T09:00:00Z', 'Finished': true,
               'Phase': 'rolled_back', 'Changes': ['app: added'], 'Error': 'service shop_app failed'}],
             'Copies': [
              {'Name': 'shop.before-6', 'Kind': 'copy', 'Deployment': 6, 'ReturnsTo': 5, 'Size': 1024,
               'ExpiresAt': '2027-01-11T10:01:00Z'},
              {'Name': 'shop.before-5', 'Kind': 'copy', 'Deployment': 5, 'ReturnsTo': 4, 'Size': -1,
               'ExpiresAt': '2027-01-11T09:01:00Z'},
              {'Name': 'db.failed-1', 'Kind': 'failed', 'Deployment': 3, 'Size': 0}]}
            """;

    @Test
    void showsEachCopyWithTheCommandThatRestoresIt() throws IOException {
        assertThat(new StackHistoryText("shop", json(DeploymentHistory.class, HISTORY)).lines())
                .noneMatch(line -> line.contains("\033"))
                .map(line -> line.replaceAll(" {3,}", " | "))
                .containsSubsequence(
                        "DEPLOYMENT | STARTED | BY | CHANGES | RESULT | RETURN TO IT WITH",
                        "6 | 2027-01-04 10:00 | commit 6 | app: image a:5 -> a:4 | succeeded | (current)",
                        "5 | 2027-01-04 09:00 | commit 5 | app: image a:4 -> a:5 | succeeded | --to 5 [--data]",
                        "4 | 2027-01-03 09:00 | anna | shop_app | succeeded | --to 4 [--data]",
                        "3 | 2027-01-02 09:00 | local socket | app: added | rolled back | -",
                        "Deployment 3: service shop_app failed",
                        "shop.before-6 | the data from just before deployment 6 | 1 KiB | 2027-01-11 10:01"
                                + " | skep stack rollback shop --to 5 --data",
                        "shop.before-5 | the data from just before deployment 5 | - | 2027-01-11 09:01"
                                + " | skep stack rollback shop --to 4 --data",
                        "db.failed-1 | old data from failed deployment 3 | 0 B | never | -");
    }

    @Test
    void aRollbackNamesItsDataAndTheOlderCopy() throws IOException {
        StackHistoryText text = new StackHistoryText("shop", json(DeploymentHistory.class, HISTORY));
        StackDeployment rollback = json(StackDeployment.class, "{'Undoes': 'f', 'ReturnsTo': 5, 'ProtectsData': true}");
        assertThat(text.target("Returning", rollback))
                .isEqualTo("Returning to deployment 5 (commit 5, 2027-01-04 09:00 UTC), with the data from just before"
                        + " deployment 6 (commit 6, 2027-01-04 10:00 UTC)");
        assertThat(text.hints(rollback))
                .containsExactly("To restore the data from just before deployment 5 (commit 5, 2027-01-04 09:00 UTC),"
                        + " run: skep stack rollback shop --to 4 --data");

        StackDeployment specs = json(StackDeployment.class, "{'Undoes': 'e', 'ReturnsTo': 4}");
        assertThat(text.target("Returning", specs))
                .endsWith("deployment 4 (2027-01-03 09:00 UTC); the data stays as it is");
        assertThat(text.hints(specs)).isEqualTo(text.hints(rollback));
    }

    @Test
    void onlyAnEvictedCopyGetsARemark() throws IOException {
        String history = """
                {'Deployments': [
                  {'Number': 3, 'CopyEnd': 'made room', 'CopyEndCode': 'evicted'},
                  {'Number': 2, 'CopyEnd': 'gave way to newer specs'},
                  {'Number': 1, 'CopyEnd': 'has expired', 'CopyEndCode': 'expired'}]}
                """;

        assertThat(new StackHistoryText("shop", json(DeploymentHistory.class, history)).lines())
                .filteredOn(line -> line.startsWith("Deployment "))
                .containsExactly(
                        "Deployment 3: the copy from before it made room",
                        "Deployment 2: the copy from before it gave way to newer specs");
    }

    private static <T> T json(Class<T> type, String text) throws IOException {
        return JsonDecoder.read(type, JsonView.read(text.replace('\'', '"').getBytes(UTF_8)));
    }
}
