/** Uploaded pictures. An `owner` is a user's id, or the id of a group's conversation (`g:…`). */
export interface Pictures {
  /** Whether this `avatar` refers to an uploaded picture. Any other is an address of the app's own. */
  isUploaded(avatar: string | undefined): boolean;
  /** A `data:` URL, or undefined if there is no uploaded picture that this user may see. */
  load(owner: string, avatar: string | undefined): Promise<string | undefined>;
  /** The same at once, if it is loaded. */
  get(owner: string, avatar: string | undefined): string | undefined;
  /**
   * Sets the user's picture, or a group's. In a browser, a file is cropped square and shrunk, and loses its metadata; one that cannot
   * be read rejects with `not_a_picture`. A `data:` URL is sent as it is.
   */
  set(picture: Blob | string, of?: { group?: string | undefined }): Promise<void>;
  remove(of?: { group?: string | undefined }): Promise<void>;
  /** Forgets the loaded pictures, and stops following changes. Call it at logout. */
  close(): void;
}
