/** Lets one operation at a time work on a volume or host path, and supervises the steps in which its app is down. */
@NullMarked
package io.skep.control.activity;

import org.jspecify.annotations.NullMarked;
