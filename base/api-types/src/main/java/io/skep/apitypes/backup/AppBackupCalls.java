package io.skep.apitypes.backup;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import java.util.List;

/** The managers' requests for the images and files that a backup of an app needs. */
public final class AppBackupCalls {
    private static final String BYTES = "application/octet-stream";

    /** Describes an image, and asks its registry. Responds with 404 if the node lacks it. */
    public static final ApiRoute<None, ImageQuestion, ImageAnswer> FIND_IMAGE = ApiRoute.of(
                    "POST", "/skep/local-backup/find-image")
            .takes(ImageQuestion.class)
            .returns(ImageAnswer.class);

    /** Returns an archive of one version of an image. */
    public static final ApiRoute<ImageVersion, None, None> EXPORT_IMAGE = ApiRoute.of("GET", "/skep/local-backup/image")
            .withQuery(ImageVersion.class)
            .returnsBytes("application/x-tar");

    /** Returns paths of the host, as the message SavedPaths. */
    public static final ApiRoute<None, Selection, None> SAVE_PATHS = ApiRoute.of("POST", "/skep/local-backup/save")
            .takes(Selection.class)
            .returnsBytes(BYTES);

    /** Creates the paths of such a message that the host lacks. */
    public static final ApiRoute<None, None, RestoredParts> RESTORE_PATHS =
            ApiRoute.of("POST", "/skep/local-backup/restore").takesBytes(BYTES).returns(RestoredParts.class);

    /** Like {@link #RESTORE_PATHS}, but also replaces the paths that differ, and keeps them as old data. */
    public static final ApiRoute<None, None, RestoredParts> REPLACE_PATHS =
            ApiRoute.of("POST", "/skep/local-backup/replace").takesBytes(BYTES).returns(RestoredParts.class);

    /** Takes an InventoryOrder, and returns a NodeInventory. */
    public static final ApiRoute<None, None, None> INVENTORY = ApiRoute.of("POST", "/skep/local-backup/inventory")
            .takesBytes(BYTES)
            .returnsBytes(BYTES);

    /** Takes a BackupRepository, and fails unless the node can open it. */
    public static final ApiRoute<None, None, None> OPEN_REPOSITORY =
            ApiRoute.of("POST", "/skep/local-backup/open").takesBytes(BYTES).returnsBytes(BYTES);

    /** Takes a ProjectBackupOrder, and returns a ProjectRecipe. */
    public static final ApiRoute<None, None, None> SAVE_PROJECT =
            ApiRoute.of("POST", "/skep/local-backup/save-app").takesBytes(BYTES).returnsBytes(BYTES);

    /** Takes a ProjectRestoreOrder. */
    public static final ApiRoute<None, None, AppRestoreReport.Outcome> RESTORE_PROJECT = ApiRoute.of(
                    "POST", "/skep/local-backup/restore-project")
            .takesBytes(BYTES)
            .returns(AppRestoreReport.Outcome.class);

    /** Takes a project's name, and returns its ProjectNeeds. */
    public static final ApiRoute<None, None, None> SURVEY_PROJECT = ApiRoute.of(
                    "POST", "/skep/local-backup/survey-project")
            .takesBytes(BYTES)
            .returnsBytes(BYTES);

    /** Takes a DrillOrder, and returns a DrillRecord. */
    public static final ApiRoute<None, None, None> DRILL =
            ApiRoute.of("POST", "/skep/local-backup/drill").takesBytes(BYTES).returnsBytes(BYTES);

    /**
     * The image to look up.
     *
     * @param reference as in a service's spec
     * @param registryAuth that service's login
     */
    public record ImageQuestion(String reference, String registryAuth) {
        /** Omits the login. */
        @Override
        public String toString() {
            return reference;
        }
    }

    /**
     * What a node knows about an image.
     *
     * @param digest of its index or manifest
     * @param pullable whether its registry has confirmed that it has the image
     * @param tagged whether the reference's tag stands for it too
     */
    public record ImageAnswer(String digest, boolean pullable, boolean tagged) {}

    /**
     * One version of an image.
     *
     * @param reference as in a service's spec
     * @param digest of its index or manifest
     */
    public record ImageVersion(String reference, String digest) {}

    /**
     * The paths to save.
     *
     * @param paths absolute, the most important first
     * @param excluded the paths that hold data, which has backups of its own
     */
    public record Selection(List<String> paths, List<String> excluded) {}

    /** Deletes an app's containers, volumes, old data and restore points. */
    public static final ApiRoute<None, Remains, ForgottenApp> FORGET = ApiRoute.of("POST", "/skep/local-backup/forget")
            .takes(Remains.class)
            .returns(ForgottenApp.class);

    /**
     * What to delete.
     *
     * @param app a project, or the name under which a stack is saved
     * @param volumes those of a stack, whose old data goes
     * @param dryRun whether only to list it
     */
    public record Remains(String app, List<String> volumes, boolean dryRun) {}

    private AppBackupCalls() {}
}
