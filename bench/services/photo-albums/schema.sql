CREATE TABLE albums (name text PRIMARY KEY);
CREATE TABLE photos (name text PRIMARY KEY, album text NOT NULL);

CREATE FUNCTION maintain_albums() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  IF TG_OP <> 'DELETE' THEN
    INSERT INTO albums VALUES (NEW.album) ON CONFLICT DO NOTHING;
  END IF;
  IF TG_OP <> 'INSERT' THEN
    DELETE FROM albums WHERE name = OLD.album AND NOT EXISTS (SELECT FROM photos WHERE album = OLD.album);
  END IF;
  RETURN NULL;
END $$;

CREATE TRIGGER photos_changed AFTER INSERT OR UPDATE OR DELETE ON photos FOR EACH ROW EXECUTE FUNCTION maintain_albums();
