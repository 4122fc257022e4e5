/** Images from Dockerfiles: what is to be done for one, and the doing of it. */
@NullMarked
package io.skep.build;

import org.jspecify.annotations.NullMarked;
