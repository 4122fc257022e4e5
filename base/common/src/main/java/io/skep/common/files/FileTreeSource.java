package io.skep.common.files;

import java.io.IOException;
import java.io.InputStream;

/**
 * Gives a node the trees that the managers store. The caller closes the streams and verifies their digests.
 *
 * <p>The methods throw {@link java.io.FileNotFoundException} if the managers do not have the tree, and another
 * exception if a retry may succeed.
 */
public interface FileTreeSource {
    InputStream index(String stack, String tree) throws IOException;

    InputStream part(String stack, String tree, FileTree.Part part) throws IOException;
}
