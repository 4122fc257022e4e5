/** The OCI image formats: references, platforms, descriptors, manifests and configurations. */
@NullMarked
package io.skep.image.oci;

import org.jspecify.annotations.NullMarked;
