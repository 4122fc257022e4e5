package io.skep.image;

import java.util.List;

/** Lists the containers that use images. */
public interface ImageUsers {
    /** A container created from an image. */
    record User(String containerId, String imageId, boolean running) {}

    List<User> users();
}
